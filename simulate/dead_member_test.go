package simulate

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/act"
)

// describeHosted returns the group "g", which has no members unless the coordinator assigns its partitions.
func (c *Cluster) describeHosted() kmsg.ConsumerGroupDescribeResponseGroup {
	client := c.Host("administrator").Client()
	defer client.Close()
	request := kmsg.NewPtrConsumerGroupDescribeRequest()
	request.Groups = []string{"g"}
	response, err := request.RequestWith(c.t.Context(), client)
	if err != nil {
		c.t.Fatalf("the group cannot be described: %v", err)
	}
	return response.Groups[0]
}

// removeMember is `groupctl group remove-member`.
func (c *Cluster) removeMember(id string) {
	client := c.Host("administrator").Client()
	defer client.Close()
	answer, err := act.New(client).RemoveMembers(c.t.Context(), "g", act.MemberID(id))
	if err != nil || len(answer.Errors) > 0 {
		c.t.Fatalf("%s cannot be removed: %v %v", id, err, answer.Errors)
	}
}

// A fault of Kafka, shown with plain kgo clients. GroupMetadataManager.classicGroupJoinToConsumerGroup
// begins the session of a member only if its records are replicated in time, and keeps the member in any case.
func TestKafkaKeepsAMemberWhoseJoinGroupTimedOut(t *testing.T) {
	for name, mend := range map[string]func(c *Cluster, id string){
		"until it is removed":         (*Cluster).removeMember,
		"until the coordinator moves": func(c *Cluster, _ string) { c.Move(1, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{Brokers: 2}, func(t *T, c *Cluster) {
				defer startGuest(c).Close()
				time.Sleep(time.Minute)

				// The first JoinGroup brings an id, and does not wait for the log.
				c.SlowReplication(8 * time.Second)
				dying := c.Host("dying")
				defer dying.Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t")).Close()
				defer dying.Heal()
				time.Sleep(time.Second)
				dying.Cut(time.Hour)
				time.Sleep(10 * time.Second)
				c.SlowReplication(0)
				time.Sleep(10 * time.Minute)

				look := func() (dead string, owned int) {
					for _, m := range c.describeHosted().Members {
						if m.ClientID == dying.Name {
							dead = m.MemberID
							continue
						}
						for _, topic := range m.Assignment.TopicPartitions {
							owned += len(topic.Partitions)
						}
					}
					return dead, owned
				}
				dead, owned := look()
				if dead == "" || owned == 4 {
					t.Fatalf("Kafka has mended this: take it out of README.md, docs and walks")
				}
				mend(c, dead)
				time.Sleep(time.Minute)
				if dead, owned := look(); dead != "" || owned != 4 {
					t.Errorf("the member that lives has %d of 4 partitions, and the dead one is %q", owned, dead)
				}
			})
		})
	}
}

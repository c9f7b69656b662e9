package simulate

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/act"
)

// describeConsumerGroup describes the group "g". The result has no members unless the group uses server-side
// assignment.
func (c *Cluster) describeConsumerGroup() kmsg.ConsumerGroupDescribeResponseGroup {
	client := c.Host("administrator").Client()
	defer client.Close()
	request := kmsg.NewPtrConsumerGroupDescribeRequest()
	request.Groups = []string{"g"}
	response, err := request.RequestWith(c.t.Context(), client)
	if err != nil {
		c.t.Fatalf("cannot describe the group: %v", err)
	}
	return response.Groups[0]
}

// removeMember is `groupctl group remove-member`.
func (c *Cluster) removeMember(id string) {
	client := c.Host("administrator").Client()
	defer client.Close()
	response, err := act.New(client).RemoveMembers(c.t.Context(), "g", act.MemberID(id))
	if err != nil || len(response.Errors) > 0 {
		c.t.Fatalf("cannot remove %s: %v %v", id, err, response.Errors)
	}
}

// A Kafka bug, reproduced with plain kgo clients. GroupMetadataManager.classicGroupJoinToConsumerGroup starts a
// member's session only if its records are replicated in time, but keeps the member either way.
func TestKafkaKeepsAMemberWhoseJoinGroupTimedOut(t *testing.T) {
	for name, mend := range map[string]func(c *Cluster, id string){
		"until it is removed":         (*Cluster).removeMember,
		"until the coordinator moves": func(c *Cluster, _ string) { c.Move(1, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{Brokers: 2}, func(t *T, c *Cluster) {
				defer startGuest(c).Close()
				time.Sleep(time.Minute)

				// The first JoinGroup only returns a member ID, and does not wait for the log.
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
					for _, m := range c.describeConsumerGroup().Members {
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
					t.Fatalf("Kafka has fixed this bug: remove it from README.md, the docs and the randomized runs")
				}
				mend(c, dead)
				time.Sleep(time.Minute)
				if dead, owned := look(); dead != "" || owned != 4 {
					t.Errorf("the live member has %d partitions and the dead member is %q, want 4 and no dead member", owned, dead)
				}
			})
		})
	}
}

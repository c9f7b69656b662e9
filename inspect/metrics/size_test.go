package metrics_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/metrics"
	"github.com/groupkit/groupkit/internal/testutil/growthtest"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// denyEnds makes ListOffsets fail with an authorization error for every user
// topic.
func denyEnds(fake *kafkatest.Cluster) {
	fake.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, asked := range req.(*kmsg.ListOffsetsRequest).Topics {
			if asked.Topic == "__consumer_offsets" {
				return nil, nil, false
			}
			topic := kmsg.NewListOffsetsResponseTopic()
			topic.Topic = asked.Topic
			for _, p := range asked.Partitions {
				one := kmsg.NewListOffsetsResponseTopicPartition()
				one.Partition, one.ErrorCode = p.Partition, kerr.TopicAuthorizationFailed.Code
				topic.Partitions = append(topic.Partitions, one)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp, nil, true
	})
}

func TestTenTimesTheGroupsTakeTheExporterTenTimesTheWork(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, prepare := range map[string]func(*kafkatest.Cluster, int, *metrics.Options){
		"all": func(*kafkatest.Cluster, int, *metrics.Options) {},
		"unauthorized topics": func(fake *kafkatest.Cluster, _ int, _ *metrics.Options) {
			denyEnds(fake)
		},
		"named, and some of them absent": func(_ *kafkatest.Cluster, groups int, options *metrics.Options) {
			for n := range groups + groups/5 {
				options.Groups = append(options.Groups, kafkatest.GroupName(n))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			growthtest.TenTimes(t, 20, 1000, func(t *testing.T, groups int, work *growthtest.Work) {
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					crowd := kafkatest.Crowd{Groups: groups, Members: 1, Topics: groups / 5, Partitions: 10}
					fake := newFake(t, crowd.Seed())
					crowd.Serve(t, fake)
					options := metrics.Options{
						MaxSeries: 1_000_000, // the default is too low for 10,000 groups
						Every:     time.Hour, // one whole poll at each size: canceling a second would count its error paths
					}
					prepare(fake, groups, &options)
					work.During(func() {
						exporter := start(t, fake.NewClient(t, kgo.WithHooks(work)), options)
						time.Sleep(45 * time.Second) // the rate limit stretches the largest poll to 37 s
						text := string(exporter.Text())
						work.Add("bytes of the answer", len(text))
						if last := kafkatest.GroupName(groups - 1); !strings.Contains(text, `groupkit_group_members{group="`+last+`"} 1`) {
							t.Errorf("want groupkit_group_members = 1 for %s, got no such sample", last)
						}
					})
				})
			})
		})
	}
}

package scenarios

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// ownersRecord returns a generation in which the nth member owns the nth partition of "orders".
func ownersRecord(generation int32, members ...string) kgo.Record {
	value := kmsg.GroupMetadataValue{
		Version: 3, ProtocolType: "consumer", Protocol: new("range"), Generation: generation, Leader: &members[0], CurrentStateTimestamp: -1,
	}
	for p, id := range members {
		subscription, assignment := memberBytes("orders", int32(p))
		value.Members = append(value.Members, kmsg.GroupMetadataValueMember{
			MemberID: id, ClientID: id, Subscription: subscription, Assignment: assignment,
			SessionTimeoutMillis: 45_000, RebalanceTimeoutMillis: 300_000,
		})
	}
	return kgo.Record{Key: kafkatest.GroupRecordKey("workers"), Value: value.AppendTo(nil)}
}

// Member b stops committing after a minute. If it has crashed, it is removed 45 s later, and otherwise at once.
func TestExplainFindsACrashAtTheStartOfThePeriod(t *testing.T) {
	const stops, ends = time.Minute, 130 * time.Second
	for want, removed := range map[explain.Cause]time.Duration{explain.SessionExpired: stops + 45*time.Second, explain.Fine: stops} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, offsetsTopic))
			began := time.Now()
			log := []kgo.Record{ownersRecord(1, "a", "b")}
			log[0].Timestamp = began
			for at := 5 * time.Second; at < ends; at += 5 * time.Second {
				records := []kgo.Record{commitRecord("workers", 0)} // both commit while idle, as the Java client does
				if at <= stops {
					records = append(records, commitRecord("workers", 1))
				}
				if at == removed {
					records = append(records, ownersRecord(2, "a"))
				}
				for _, r := range records {
					r.Timestamp = began.Add(at)
					log = append(log, r)
				}
			}
			kafkatest.WriteLog(t, fake, 0, log...)
			time.Sleep(ends + time.Second)

			in := inspect.New(newClient(t, fake))
			diagnose := func(from time.Duration) explain.Diagnosis {
				answer, err := in.Explain(testContext(t), "workers", inspect.Explaining{Until: began.Add(ends), Since: ends - from})
				if err != nil || len(answer.Errors)+len(answer.Warnings) > 0 {
					t.Fatalf("got %v and %+v, want no problem", err, answer)
				}
				return answer.Data
			}
			for from := 2 * time.Second; from < removed; from += 14 * time.Second {
				if d := diagnose(from); d.Verdicts[0].Cause != want || d.Rebalances != 1 {
					t.Errorf("a period from %v: got %+v, want one rebalance, and %s", from, d, want)
				}
			}
			if d := diagnose(removed + time.Second); d.Verdicts[0].Cause != explain.Fine || d.Rebalances != 0 {
				t.Errorf("a period after the removal: got %+v, want no rebalance, and fine", d)
			}
		})
	}
}

package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// announcedRecord returns a generation of one member, with the user data that release 0.14.0 announces.
func announcedRecord(generation int32, reason string) kgo.Record {
	assignment := kmsg.ConsumerMemberAssignment{UserData: []byte("gk\x01" + `{"leader":"m","reason":"` + reason + `"}`)}
	subscription, _ := memberBytes("orders", 0)
	value := kmsg.GroupMetadataValue{
		Version: 3, ProtocolType: "consumer", Protocol: new("range"), Generation: generation, Leader: new("m"),
		CurrentStateTimestamp: -1,
		Members:               []kmsg.GroupMetadataValueMember{{MemberID: "m", Subscription: subscription, Assignment: assignment.AppendTo(nil)}},
	}
	return kgo.Record{Key: kafkatest.GroupRecordKey("workers"), Value: value.AppendTo(nil)}
}

func TestExplainUntilSeeksPastABusyNeighbor(t *testing.T) {
	slowtest.SkipIfShort(t)
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders", "__consumer_offsets"))
		describeClassic(fake, func(_ int32, group *kmsg.DescribeGroupsResponseGroup) {
			metadata, assignment := memberBytes("orders", 0)
			*group = describedGroup("Stable", "consumer", describedMember("m", metadata, assignment))
			group.Group = "workers"
		})
		write := func(records ...kgo.Record) {
			time.Sleep(time.Minute)
			kafkatest.WriteLog(t, fake, 0, records...)
			time.Sleep(time.Minute)
		}
		beforeCreation := time.Now()
		write(announcedRecord(1, "first"))
		write(announcedRecord(2, "forced: tenant list changed"))
		afterReplan := time.Now()
		write(announcedRecord(3, "forced: later"))
		write(slices.Repeat([]kgo.Record{commitRecord("neighbor", 1)}, 700)...)
		write(commitRecord("workers", 1))

		in := inspect.New(newClient(t, fake), inspect.LogBudget(400, 0, 0))
		diagnose := func(until time.Time) inspect.Answer[explain.Diagnosis] {
			answer, err := in.Explain(testContext(t), "workers", inspect.Explaining{Until: until, NoLag: true})
			if err != nil {
				t.Fatal(err)
			}
			return answer
		}

		for _, until := range []time.Time{{}, time.Now().Add(time.Hour)} {
			present := diagnose(until)
			d := present.Data
			isNamed := strings.Contains(fmt.Sprint(d.Unknown), "any rebalances from") && strings.Contains(fmt.Sprint(present.Warnings), "--until")
			if d.State != "Stable" || d.Verdicts[0].Sure == explain.Certain || !isNamed {
				t.Errorf("until %v: got %+v, want a doubtful verdict, the unknown period and the advice to pass --until", until, present)
			}
		}

		past := diagnose(afterReplan)
		d := past.Data
		if len(d.Reasons) != 1 || d.Reasons[0].Text != "forced: tenant list changed" || d.Rebalances != 1 || d.Verdicts[0].Cause != explain.Fine {
			t.Errorf("got %+v, want only the rebalance for the tenant list", d)
		}
		if !slices.Equal(d.Sources, []explain.Source{explain.SourceLog}) || len(past.Warnings)+len(past.Errors) > 0 {
			t.Errorf("got %+v, want only the log as a source, and no problems", past)
		}

		early := diagnose(beforeCreation)
		if !slices.Equal(codes(early.Errors), []inspect.Code{inspect.CodeRecordNotFound}) || early.Data.Verdicts[0].Cause != explain.Unexplained {
			t.Errorf("got %+v, want the verdict unexplained, and an error that no record was found", early)
		}
	})
}

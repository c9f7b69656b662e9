package main

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// produceAndCommit writes records to a partition of "orders", and commits an offset there.
func produceAndCommit(t *testing.T, fake cluster, group string, partition int32, records int, committed int64) {
	t.Helper()
	client := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for range records {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: partition, Value: []byte("x")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: "orders", Partition: partition, At: committed, LeaderEpoch: -1})
	if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), group, offsets); err != nil {
		t.Fatal(err)
	}
}

func TestExitCodesOfLimits(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		produceAndCommit(t, fake, "stopped", 0, 10, 3)
		check := func(args string, code int, wantText string) {
			t.Helper()
			for _, output := range []string{"table", "json"} {
				result := fake.run(t, append([]string{"-o", output}, strings.Fields(args)...)...)
				result.wantCode(code)
				result.wantStderr(wantText)
				if code == exit.LimitExceeded && !strings.Contains(result.stdout, "stopped") {
					t.Errorf("%s: got stdout %q, want the group in it", args, result.stdout)
				}
			}
		}
		check("group describe stopped --max-lag 7", exit.OK, "")
		check("group describe stopped --max-lag 6", exit.LimitExceeded, `"stopped" is more than 6 records behind: 7`)
		check("group describe stopped nobody --max-lag 6", exit.LimitExceeded, `"nobody" does not exist`)
		check("group describe stopped nobody --max-lag 7", exit.Partial, `"nobody" does not exist`)
		check("group describe nobody --max-lag 7", exit.NotFound, `"nobody" does not exist`)
		check("group describe stopped", exit.OK, "")
		check("group list --max-lag 0 --state empty", exit.LimitExceeded, `"stopped" is more than 0 records behind: 7`)
		check("group list --max-lag 7 --state empty", exit.OK, "")
		produceAndCommit(t, fake, "orders.replay-0123456789ab", 0, 0, 0) // replay progress is not consumer lag
		check("group list --max-lag 7 --state empty", exit.OK, "")
		check("group list --max-lag 7 --type share", exit.NotFound, "no group was found")
		// The member of "workers" has committed nothing, and 10 records are there.
		check("group describe workers --max-lag 10", exit.OK, "")
		check("group describe workers --max-lag 9", exit.Partial, `whether the group "workers" is more than 9 records behind`)
		check("group describe workers --max-age 1h", exit.Partial, "it has no committed offset for 1 partition")
		time.Sleep(5 * time.Minute)
		check("group list --max-age 4m59s --state empty", exit.LimitExceeded, `"stopped" has unprocessed records older than 4m59s: 5m`)
		check("group describe stopped --max-age 5m1s", exit.OK, "")
		check("group describe stopped --max-age 5m1s --max-lag 6", exit.LimitExceeded, "more than 6 records")

		produceAndCommit(t, fake, "last", 0, 0, 9)
		failure := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "orders", Err: kerr.UnknownServerError, Count: -1})
		check("group describe last --max-age 1h", exit.Partial, "could not be read; see the warnings")
		failure.Remove()
		produceAndCommit(t, fake, "mirrored", 0, 0, 100)
		check("group describe mirrored --max-age 1h", exit.Partial, "1h0m0s: a committed offset is past the log end")
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1})
		check("group describe stopped --max-age 1h", exit.OK, "")
		check("group describe last --max-age 1h", exit.Partial, "needs READ on their topics")
		check("group describe stopped", exit.OK, "")
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "orders", Err: kerr.KafkaStorageError, Count: -1})
		check("group describe stopped --max-lag 1000000", exit.Partial, "partitions could not be read")
		check("group list --max-lag 1000000", exit.Partial, "partitions could not be read")
	})
}

func TestTheGroupOfTransactionsIsShownWithItsOwnerAndHasNoLag(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		produceAndCommit(t, fake, "enrich", 0, 10, 10)
		produceAndCommit(t, fake, "enrich.transact", 0, 0, 3)
		for args, want := range map[string]string{
			"group list --max-lag 0 --state empty": "COORDINATOR TRANSACTIONS-OF enrich",
			"group describe enrich.transact":       "GROUP TRANSACTIONS-COMMIT-TO enrich enrich.transact",
		} {
			result := fake.run(t, strings.Fields(args)...)
			result.wantCode(exit.OK)
			if !strings.Contains(strings.Join(strings.Fields(result.stdout), " "), want) {
				t.Errorf("%s: got\n%s\nwant the table %q", args, result.stdout, want)
			}
		}
	})
}

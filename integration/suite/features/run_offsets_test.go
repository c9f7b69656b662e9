package features

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// With transaction markers and deleted records in the log, a group that has handled everything has
// no lag, and the records that it missed are reported.
func TestOffsetsOfRealLogs(t *testing.T) {
	t.Parallel()
	for name, protocol := range map[string]member.GroupProtocol{"classic": member.ClassicProtocol, "KIP-848": member.ConsumerProtocol} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Shared(t)
			topic, group := harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
			ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
			defer cancel()
			writer := harness.NewClient(t, c, kgo.TransactionalID(group), kgo.DefaultProduceTopic(topic))
			write := func(n int, end kgo.TransactionEndTry) {
				t.Helper()
				if err := writer.BeginTransaction(); err != nil {
					t.Fatal(err)
				}
				for i := range n {
					writer.Produce(ctx, kgo.StringRecord(fmt.Sprint(i)), nil)
				}
				if err := writer.Flush(ctx); err != nil {
					t.Fatal(err)
				}
				if err := writer.EndTransaction(ctx, end); err != nil {
					t.Fatal(err)
				}
			}
			start := func() *harness.Runner {
				return harness.StartRunner(t, c, group, topic, harness.NewRecordLog(), func(cfg *member.Config) {
					cfg.GroupProtocol = protocol
					cfg.Client = append(cfg.Client, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
				})
			}
			at := func(want int64) {
				t.Helper()
				harness.Eventually(t, fmt.Sprintf("offset %d is committed", want), func() (bool, string) {
					sum := harness.CommittedSum(t, c, group)
					return sum == want, fmt.Sprint(sum)
				})
			}

			write(10, kgo.TryCommit)
			first := start()
			at(11) // including the marker
			write(20, kgo.TryAbort)
			at(32)
			first.MustClose(t)

			write(10, kgo.TryCommit) // up to offset 43
			offsets := make(kadm.Offsets)
			offsets.Add(kadm.Offset{Topic: topic, At: 40})
			deleted, err := kadm.NewClient(harness.NewClient(t, c)).DeleteRecords(ctx, offsets)
			if err == nil {
				err = deleted.Error()
			}
			if err != nil {
				t.Fatal(err)
			}
			next := start()
			at(43)
			time.Sleep(time.Second) // the event accompanies the records
			if missed := next.All(member.EventOutOfRange); len(missed) != 1 || missed[0].Offset != 32 || missed[0].Records != 8 {
				t.Errorf("got %+v, want one event for 8 records from offset 32", missed)
			}
		})
	}
}

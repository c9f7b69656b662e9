package main

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestGroupWaitEndsUnderTrafficOnceTheBacklogIsCommitted(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		consume(t, fake, "slow", kgo.AutoCommitInterval(30*time.Second)) // longer than the default --timeout of other commands
		producer := fake.NewClient(t, kgo.DefaultProduceTopic("orders"))
		go func() {
			for producer.ProduceSync(t.Context(), kgo.StringRecord("order")).FirstErr() == nil {
				select {
				case <-time.After(100 * time.Millisecond):
				case <-t.Context().Done():
				}
			}
		}()
		time.Sleep(time.Second)

		fake.run(t, "group", "wait", "slow", "--timeout", "3s").wantCode(exit.LimitExceeded).wantStdout("the group has no committed offset")
		fake.run(t, "group", "wait", "slow").wantCode(exit.OK).wantStdout("yes").wantNoStderr()
	})
}

func TestGroupWaitSaysWhatItCouldNotSee(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		fake.run(t, "group", "wait", "missing", "--timeout", "3s").wantCode(exit.NotFound).wantStderr("does not exist")

		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "orders", Partitions: []int32{1}, Err: kerr.LeaderNotAvailable, Count: -1})
		fake.run(t, "group", "wait", "workers", "--timeout", "5s").wantCode(exit.Partial).wantStdout("unknown").wantStderr("whether orders-1 has caught up")

		fake.Hang()
		fake.run(t, "group", "wait", "workers", "--timeout", "3s").wantCode(exit.Partial).wantStderr("cannot finish a check")
	})
}

package metrics_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/metrics"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// The group has no offsets at all, so its topics are unknown whenever its member is down.
func TestACrashLoopBeforeTheFirstCommitStaysStalled(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		exporter := start(t, fake.NewClient(t), metrics.Options{Rate: 10})
		for range 7 {
			stop := join(t, fake, "billing")
			time.Sleep(25 * time.Second)
			produce(t, fake, 1)
			stop()
			time.Sleep(40 * time.Second)
		}
		if got := scrape(t, exporter)[`groupkit_partition_stalled_seconds{group="billing",topic="orders",partition="0"}`]; got < 300 {
			t.Errorf("got a stall of %vs while the member is down, want over 300s:\n%s", got, exporter.Text())
		}
		commit(t, fake, "billing", 7)
		await(t, exporter, `groupkit_group_stalled_partitions{group="billing"}`, 0)
		await(t, exporter, `groupkit_group_progress_total{group="billing"}`, 1)
	})
}

func TestOneDeletedOffsetIsNoLoss(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 5)
		commit(t, fake, "marker", 4)
		commit(t, fake, "billing", 2)
		var before kadm.Offsets
		before.AddOffset("orders", 0, 5, -1)
		if _, err := kadm.NewClient(fake.NewClient(t)).DeleteRecords(t.Context(), before); err != nil {
			t.Fatal(err)
		}
		exporter := start(t, fake.NewClient(t), metrics.Options{})
		await(t, exporter, `groupkit_group_lost_records{group="billing"}`, 3)
		await(t, exporter, `groupkit_group_lost_records{group="marker"}`, 0)
	})
}

func TestAgeExcludesTheDurationOfThePoll(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		commit(t, fake, "billing", 0)
		produce(t, fake, 1)
		written := time.Now()
		exporter := start(t, fake.NewClient(t), metrics.Options{Rate: 0.5})
		await(t, exporter, `groupkit_group_lag{group="billing"}`, 1)
		polled := time.Since(written).Seconds()
		time.Sleep(25 * time.Second) // the ages follow the lag
		if age := scrape(t, exporter)[`groupkit_group_age_seconds{group="billing"}`]; age <= 0 || age > polled-5 {
			t.Errorf("got age %vs from a poll that ended after %vs, want the age when the commits were read", age, polled)
		}
	})
}

func TestExcludedGroupsHaveNoSeries(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		commit(t, fake, "billing", 0)
		commit(t, fake, "debug-1", 0)
		exporter := start(t, fake.NewClient(t), metrics.Options{Exclude: func(group string) bool { return strings.HasPrefix(group, "debug-") }})
		all := await(t, exporter, `groupkit_group_members{group="billing"}`, 0)
		if text := string(exporter.Text()); strings.Contains(text, "debug-1") || all[`groupkit_left_out{what="excluded"}`] != 1 {
			t.Errorf("want one excluded group and no series for it, got:\n%s", text)
		}
	})
}

func TestStallsIgnoreRecordTimestamps(t *testing.T) {
	for _, skew := range []time.Duration{-time.Hour, time.Hour} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t)
			commit(t, fake, "billing", 0)
			join(t, fake, "billing")
			client := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
			exporter := start(t, fake.NewClient(t), metrics.Options{})
			time.Sleep(70 * time.Second) // an old commit, and no backlog
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(skew)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			arrived := time.Now()
			all := await(t, exporter, `groupkit_group_stalled_partitions{group="billing"}`, 1)
			got, waited := all[`groupkit_partition_stalled_seconds{group="billing",topic="orders",partition="0"}`], time.Since(arrived).Seconds()
			if got < 60 || got > waited || waited > 120 {
				t.Errorf("timestamp off by %v: got a stall of %vs, %vs after the record arrived; want both to be just over a minute", skew, got, waited)
			}
		})
	}
}

// The lag is a single offset, so the log must be examined although lag polls rarely find an owner.
func TestCrashLoopOfShortLivedMembersIsAStall(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const stalled = `groupkit_group_stalled_partitions{group="billing"}`
		fake := newFake(t)
		// The fake coordinator writes no generations, so Watch must not wait for them.
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "__consumer_offsets", Err: kerr.TopicAuthorizationFailed, Count: -1})
		produce(t, fake, 1)
		commit(t, fake, "billing", 0)
		exporter := start(t, fake.NewClient(t), metrics.Options{Rate: 10})
		time.Sleep(13 * time.Second)
		for range 4 {
			stop := join(t, fake, "billing")
			time.Sleep(6 * time.Second)
			stop()
			time.Sleep(24 * time.Second)
		}
		if got := scrape(t, exporter)[stalled]; got != 1 {
			t.Errorf("got %v stalled partitions after four crashes, want 1", got)
		}
		time.Sleep(2 * time.Minute)
		if got := scrape(t, exporter)[stalled]; got != 0 {
			t.Errorf("got %v stalled partitions after the restarts ceased, want 0", got)
		}
	})
}

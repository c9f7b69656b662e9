package metrics

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// crashLoop feeds an exporter the events of a group that stalls before its first commit.
type crashLoop struct {
	t      *testing.T
	e      *Exporter
	differ *watch.Differ
	group  watch.Group
}

// newCrashLoop returns a group that has been stalled for ten minutes.
func newCrashLoop(t *testing.T, options Options, groupType string) *crashLoop {
	owner := watch.Member{MemberRef: watch.MemberRef{ID: "a"}, Assigned: []watch.TopicPartitions{{Topic: "orders", Partitions: []int32{0}}}}
	c := &crashLoop{t: t, e: New(nil, options), differ: watch.NewDiffer(watch.Config{}), group: watch.Group{
		Group: "g", Type: groupType, State: "Stable", Members: []watch.Member{owner}, OffsetsPartition: new(int32(7)),
	}}
	if groupType != "classic" {
		c.group.Generation = new(int32(9))
	}
	c.readLog()
	c.describe()
	c.readLog()
	c.pollOffsets(-1)
	time.Sleep(10*time.Minute - time.Second)
	c.pollOffsets(-1)
	c.wantStall("before the deletion", "601")
	return c
}

// apply passes events to the exporter, and lets a second pass.
func (c *crashLoop) apply(events []watch.Event) {
	for _, event := range events {
		c.e.applyEvent(event)
	}
	time.Sleep(time.Second)
}

func (c *crashLoop) describe() {
	c.apply(c.differ.Groups(watch.GroupsLook{At: time.Now(), Groups: []watch.Group{c.group}}))
}

func (c *crashLoop) describeAbsent() {
	c.apply(c.differ.Groups(watch.GroupsLook{At: time.Now(), Absent: []string{"g"}}))
}

func (c *crashLoop) readLog(records ...watch.GroupRecord) {
	c.apply(c.differ.Records(watch.RecordsLook{At: time.Now(), Partitions: []int32{7}, Records: records}))
}

func (c *crashLoop) pollOffsets(committed int64) {
	offsets := []watch.Offset{{Topic: "orders", Committed: committed, End: 9}}
	c.apply(c.differ.Offsets(watch.OffsetsLook{At: time.Now(), Group: "g", Offsets: offsets}))
}

func (c *crashLoop) wantStall(when, want string) {
	c.t.Helper()
	if got := valueOf(c.e, `groupkit_partition_stalled_seconds{group="g",topic="orders",partition="0"}`); got != want {
		c.t.Errorf("%s: got a stall of %s, want %s", when, got, want)
	}
}

func TestStallOutlastsARecreationBetweenPolls(t *testing.T) {
	for groupType, recreate := range map[string]func(*crashLoop){
		"classic": func(c *crashLoop) {
			c.readLog(
				watch.GroupRecord{Group: "g", Generation: 8, Members: []watch.Member{}},
				watch.GroupRecord{Group: "g", Tombstone: true},
				watch.GroupRecord{Group: "g", Generation: 1, Leader: new("a"), Members: c.group.Members},
			)
		},
		"consumer": func(c *crashLoop) {
			c.group.Generation = new(int32(1))
			c.group.Members = []watch.Member{{MemberRef: watch.MemberRef{ID: "b"}, Assigned: c.group.Members[0].Assigned}}
			c.describe()
		},
	} {
		t.Run(groupType, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				c := newCrashLoop(t, Options{}, groupType)
				recreate(c)
				c.wantStall("after the recreation", "602")
				c.pollOffsets(-1)
				c.wantStall("after the next poll", "603")
				c.pollOffsets(9)
				c.wantStall("after a commit", "absent")
			})
		})
	}
}

// Watch would never report the end of this stall.
func TestStallEndsWithADeletionThatWatchPolled(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		c := newCrashLoop(t, Options{}, "consumer")
		c.describeAbsent()
		c.wantStall("after the deletion", "absent")
		c.describe()
		c.wantStall("after the recreation", "absent")
	})
}

func TestStallOutlastsADeletionThatOnlyALagPollSaw(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		c := newCrashLoop(t, Options{Groups: []string{"g"}}, "classic")
		c.e.applyPoll(time.Now(), inspect.Answer[[]inspect.Group]{Errors: []inspect.Problem{{Code: inspect.CodeGroupNotFound, Target: "g"}}})
		c.wantStall("after the lag poll", "601")
		if got := valueOf(c.e, `groupkit_group_look_failed{group="g",reason="GROUP_NOT_FOUND"}`); got != "1" {
			t.Errorf("got %s for GROUP_NOT_FOUND, want 1", got)
		}
		c.describeAbsent()
		c.wantStall("after Watch saw the deletion too", "absent")
	})
}

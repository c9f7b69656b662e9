package watch

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func node(n int32) *int32 {
	if n < 0 {
		return nil
	}
	return &n
}

// part returns orders-0 with the replicas 1, 2 and 3.
func part(leader, epoch int32, isr ...int32) Partition {
	return Partition{Topic: "orders", Leader: node(leader), LeaderEpoch: &epoch, Replicas: []int32{1, 2, 3}, ISR: isr}
}

func with(p Partition, change func(*Partition)) Partition {
	change(&p)
	return p
}

func elr(nodes ...int32) func(*Partition) {
	return func(p *Partition) { p.ELR, p.LastKnownELR = append([]int32{}, nodes...), []int32{} }
}

func TestCauses(t *testing.T) {
	all := []int32{1, 2, 3}
	for _, test := range []struct {
		name          string
		before, after Partition
		were, are     []int32
		gap           time.Duration
		cause         Cause
		says          string
	}{
		{"killed", part(1, 5, 1, 2, 3), part(2, 6, 2, 3), all, []int32{2, 3}, 0, CauseBrokerGone, "broker 1 is not among the live brokers [2,3]"},
		{"killed, the ISR still old", part(1, 5, 1, 2, 3), part(2, 6, 2, 3), all, []int32{2, 3}, time.Minute, CauseBrokerGone, "not among the live"},
		{"shutting down", part(1, 5, 1, 2, 3), part(2, 6, 2, 3), all, all, 0, CauseBrokerGone, "left the ISR with the election"},
		{"shutting down with ZooKeeper, or disk failed", part(1, 5, 1, 2, 3), with(part(2, 6, 2, 3), func(p *Partition) { p.Offline = []int32{1} }), all, all, 0, CauseBrokerGone, "its replica is offline, as in a controlled shutdown"},
		{"nobody can take over", part(1, 5, 1), part(-1, 6, 1), all, []int32{2, 3}, 0, CauseBrokerGone, "no in-sync replica"},
		{"preferred", part(2, 6, 1, 2, 3), part(1, 7, 1, 2, 3), all, all, 0, CausePreferred, "broker 1 is the preferred replica"},
		{"preferred, or gone and back unseen", part(2, 6, 1, 2, 3), part(1, 7, 1, 2, 3), all, all, time.Minute, CauseUnknown, "no successful poll for 1m0s"},
		{"preferred, after others", part(2, 6, 1, 2, 3), part(1, 9, 1, 2, 3), all, all, 0, CauseUnknown, "2 intermediate elections were not observed"},
		{"not the first, for no reason", part(1, 6, 1, 2, 3), part(3, 7, 1, 2, 3), all, all, 0, CauseUnknown, "live and in sync"},
		{"moved away", part(1, 6, 1, 2, 3), with(part(4, 7, 2, 3, 4), func(p *Partition) { p.Replicas = []int32{4, 2, 3} }), all, all, 0, CauseReassignment, "broker 1 is no longer a replica"},
		{"moved, the same leader", part(1, 6, 1, 2, 3), with(part(1, 7, 1, 2), func(p *Partition) { p.Replicas = []int32{1, 2} }), all, all, 0, CauseReassignment, "the replicas changed from [1,2,3] to [1,2]"},
		{"the same leader again", part(1, 6, 1, 2, 3), part(1, 8, 1, 2, 3), all, all, 0, CauseUnknown, "broker 1 is still the leader"},
		{"back", part(-1, 6, 1), part(1, 7, 1), []int32{2, 3}, all, 0, CauseBrokerBack, "was down and is live again"},
		{"back by the ELR", with(part(-1, 6), elr(2)), part(2, 7, 2), []int32{3}, []int32{2, 3}, 0, CauseBrokerBack, "in the ELR [2]"},
		{"back as the last leader known", with(part(-1, 6), func(p *Partition) { p.ELR, p.LastKnownELR = []int32{}, []int32{3} }), part(3, 7, 3), []int32{1}, []int32{1, 3}, 0, CauseBrokerBack, "last known leader"},
		{"unclean at once", with(part(1, 6, 1), elr()), part(2, 7, 2), all, []int32{2, 3}, 0, CauseUnclean, "records may be lost"},
		{"unclean on demand", with(part(-1, 6, 1), elr()), part(2, 7, 2), []int32{2, 3}, []int32{2, 3}, 0, CauseUnclean, "records may be lost"},
		{"alone, and the ELR is not known", part(1, 6, 1), part(2, 7, 2), all, []int32{2, 3}, 0, CauseUnknown, "unless it was in the ELR"},
		{"clean by the ELR", with(part(1, 6, 1), elr(2)), part(2, 7, 2), all, []int32{2, 3}, 0, CauseBrokerGone, "not among the live"},
		{"joined unseen", with(part(1, 6, 1), elr()), part(2, 7, 2, 3), all, []int32{2, 3}, 0, CauseBrokerGone, "has joined it since"},
	} {
		t.Run(test.name, func(t *testing.T) {
			change := leaderChange(election{before: test.before, after: test.after, wereLive: test.were, areLive: test.are, gap: test.gap})
			if change == nil {
				t.Fatalf("got no change, want %s", test.cause)
			}
			if change.Cause != test.cause || !strings.Contains(strings.Join(change.Evidence, "; "), test.says) {
				t.Errorf("got %s with evidence %q, want %s with %q", change.Cause, change.Evidence, test.cause, test.says)
			}
			if len(change.Evidence) == 0 || slices.Contains(change.Evidence, "") {
				t.Errorf("got evidence %q, want non-empty sentences", change.Evidence)
			}
		})
	}
}

// In ZooKeeper mode, brokers can report no leader before the next is elected:
// in the same epoch, in the next, or in both.
func TestDelayedElectionHasACause(t *testing.T) {
	type poll struct {
		brokers []int32
		part    Partition
		cause   Cause
		says    string
	}
	gone := []int32{2, 3}
	same := poll{gone, part(-1, 5, 1, 2, 3), CauseBrokerGone, "brokers [2,3] are live and in sync, but none has been elected yet"}
	next := poll{gone, part(-1, 6, 2, 3), CauseBrokerGone, "none has been elected yet"}
	for _, test := range []struct {
		name  string
		polls []poll
	}{
		{"then another is elected", []poll{same, {gone, part(2, 6, 2, 3), CauseBrokerGone, "broker 1, the last leader (epoch 5), is not among the live brokers [2,3]"}}},
		{"two epochs on", []poll{same, {gone, part(2, 7, 2, 3), CauseBrokerGone, "one intermediate election was not observed"}}},
		{"in the next epoch", []poll{next, {gone, part(2, 7, 2, 3), CauseBrokerGone, "broker 1, the last leader (epoch 5)"}}},
		{"in both", []poll{same, {gone, part(-1, 6, 2, 3), CauseBrokerGone, "broker 1, the last leader, left the ISR"}, {gone, part(2, 7, 2, 3), CauseBrokerGone, "(epoch 5)"}}},
		{"nobody can lead meanwhile", []poll{same, {[]int32{3}, part(-1, 6, 2), CauseBrokerGone, "broker 1, the last leader, left the ISR"}, {gone, part(2, 7, 2), CauseBrokerBack, "broker 2 was down and is live again"}}},
		{"it is back before", []poll{same, {[]int32{1, 2, 3}, part(1, 5, 1, 2, 3), CauseBrokerBack, "broker 1 was down and is live again"}}},
		{"it is back, and another leads", []poll{same, {[]int32{1, 2, 3}, part(2, 6, 1, 2, 3), CauseUnknown, "broker 2 was already live"}}},
	} {
		t.Run(test.name, func(t *testing.T) {
			d := NewDiffer(Config{})
			at := time.Unix(0, 0)
			d.Partitions(PartitionsLook{At: at, Brokers: []int32{1, 2, 3}, Partitions: []Partition{part(1, 5, 1, 2, 3)}})
			for i, poll := range test.polls {
				at = at.Add(time.Second)
				var reported []*LeaderChange
				for _, e := range d.Partitions(PartitionsLook{At: at, Brokers: poll.brokers, Partitions: []Partition{poll.part}}) {
					if e.Leader != nil {
						reported = append(reported, e.Leader)
					}
				}
				if len(reported) != 1 || reported[0].Cause != poll.cause || !strings.Contains(strings.Join(reported[0].Evidence, "; "), poll.says) {
					t.Fatalf("poll %d: got %+v, want %s with %q", i, reported, poll.cause, poll.says)
				}
			}
			if len(d.lost) != 0 {
				t.Errorf("got lost leaders %v, want none", d.lost)
			}
		})
	}
	d := NewDiffer(Config{})
	d.Partitions(PartitionsLook{At: time.Unix(1, 0), Brokers: []int32{1, 2, 3}, Partitions: []Partition{part(1, 5, 1, 2, 3)}})
	d.Partitions(PartitionsLook{At: time.Unix(2, 0), Brokers: []int32{2, 3}, Partitions: []Partition{part(-1, 5, 1, 2, 3)}})
	remembered := len(d.lost)
	d.Partitions(PartitionsLook{At: time.Unix(3, 0), Brokers: []int32{2, 3}})
	if remembered != 1 || len(d.lost) != 0 {
		t.Errorf("got %d lost leaders before the topic's deletion and %v after, want 1 and none", remembered, d.lost)
	}
}

// The epoch also increases when followers leave the ISR, with ZooKeeper and
// with KRaft below metadata.version 3.6.
func TestARisingEpochIsNoElection(t *testing.T) {
	for _, test := range []struct {
		name          string
		before, after Partition
		elected       bool
	}{
		{"a follower left", part(1, 4, 1, 2, 3), part(1, 5, 1, 2), false},
		{"two followers left", part(1, 4, 1, 2, 3), part(1, 6, 1), false},
		{"a follower left and is back", part(1, 4, 1, 2, 3), part(1, 5, 1, 2, 3), false},
		{"another led in between", part(1, 4, 1, 2, 3), part(1, 6, 1, 2, 3), true},
		{"another leads", part(1, 4, 1, 2, 3), part(2, 5, 2, 3), true},
	} {
		t.Run(test.name, func(t *testing.T) {
			d := NewDiffer(Config{})
			d.Partitions(PartitionsLook{At: start, Brokers: []int32{1, 2, 3}, Partitions: []Partition{test.before}})
			events := d.Partitions(PartitionsLook{At: start.Add(time.Second), Brokers: []int32{1, 2, 3}, Partitions: []Partition{test.after}})
			reported := map[Kind]int{}
			for _, e := range events {
				reported[e.Kind]++
			}
			if elected := reported[KindLeader] > 0; elected != test.elected {
				t.Errorf("got an election = %t, want %t", elected, test.elected)
			}
			if left := reported[KindISR] > 0; left != !slices.Equal(test.before.ISR, test.after.ISR) {
				t.Errorf("got an ISR change = %t, want %t", left, !left)
			}
		})
	}
}

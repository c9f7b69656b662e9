package rpc

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
)

// maxNamed bounds the partitions or brokers in a message. It is the default partition count of
// __consumer_offsets.
const maxNamed = 50

// OfflineError is the cause of a problem that is due to partitions of __consumer_offsets without a
// leader.
type OfflineError struct {
	Partitions []int32
	Err        error // the broker's error
}

func (e *OfflineError) Error() string { return e.Err.Error() }

func (e *OfflineError) Unwrap() error { return e.Err }

// Offline returns the sorted partitions without a leader. A hidden or absent topic has none.
func (t *StateTopic) Offline() []int32 {
	if t.Count == nil {
		return nil
	}
	hasLeader := func(partition int32) bool { return t.LeaderOf(partition) != nil }
	return slices.DeleteFunc(wire.SortedKeys(t.Partitions), hasLeader)
}

// OfflineProblems returns one problem that names all offline partitions, or nil if there are none.
// effect starts the message, and says what the outage means for the caller's result.
func OfflineProblems(t *OffsetsTopic, effect string) []problem.Problem {
	offline := t.Offline()
	if len(offline) == 0 {
		return nil
	}
	return []problem.Problem{{
		Code: problem.NoLeader, Target: OffsetsTopicName,
		Cause:   &OfflineError{Partitions: offline, Err: kerr.LeaderNotAvailable},
		Message: effect + ": " + describeOffline(t, offline),
	}}
}

// WithOfflinePartition names the group's partition in p, if p reports that a group's coordinator is
// unavailable and that partition is offline. The code stays, because scripts and alerts match it.
func WithOfflinePartition(t *OffsetsTopic, p problem.Problem) problem.Problem {
	partition := t.PartitionOf(p.Target)
	isOffline := partition != nil && t.LeaderOf(*partition) == nil
	if !isOffline || !CoordinatorMoved(p.Cause) {
		return p
	}
	offline := []int32{*partition}
	p.Cause = &OfflineError{Partitions: offline, Err: p.Cause}
	p.Message = fmt.Sprintf("the group %q has no coordinator: %s", p.Target, describeOffline(t, offline))
	return p
}

// describeOffline names offline partitions and the brokers of their replicas.
func describeOffline(t *OffsetsTopic, offline []int32) string {
	text := fmt.Sprintf("partitions %s of %s have no leader", numberList(offline), OffsetsTopicName)
	if len(offline) == 1 {
		text = fmt.Sprintf("%s-%d has no leader", OffsetsTopicName, offline[0])
	}
	var brokers []int32
	for _, partition := range offline {
		brokers = append(brokers, t.Partitions[partition].Replicas...)
	}
	slices.Sort(brokers)
	brokers = slices.Compact(brokers)
	switch len(brokers) {
	case 0:
		return text
	case 1:
		return fmt.Sprintf("%s; restore broker %d, because no other broker has a replica", text, brokers[0])
	}
	return fmt.Sprintf("%s; restore the replicas on brokers %s", text, numberList(brokers))
}

func numberList(numbers []int32) string {
	var named []string
	for _, number := range numbers[:min(len(numbers), maxNamed)] {
		named = append(named, strconv.Itoa(int(number)))
	}
	text := strings.Join(named, ", ")
	if rest := len(numbers) - len(named); rest > 0 {
		text += fmt.Sprintf(" and %d more", rest)
	}
	return text
}

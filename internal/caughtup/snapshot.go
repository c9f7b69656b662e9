package caughtup

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// A Query says what a snapshot has to contain.
type Query struct {
	Topics        map[string]Scope
	MatchPatterns bool // also the whole of each topic that the patterns match
	ListBounds    bool // see LogState.Bounds
	ListStable    bool // see LogState.Stable

	// Partitions has the last known leader epoch of each, or -1; see LogState.EpochEnd.
	Partitions map[kgox.TopicPartition]int32
}

// A Scope says which logs of a topic a query lists.
type Scope int

// The scopes.
const (
	NamedPartitions Scope = iota // those of Query.Partitions
	WholeTopic
)

// NewQuery returns an empty query.
func NewQuery() Query {
	return Query{Topics: make(map[string]Scope), Partitions: make(map[kgox.TopicPartition]int32)}
}

// addPartition names a partition. If the epochs of two goals differ, the one with the later needs another snapshot.
func (q *Query) addPartition(tp kgox.TopicPartition, epoch int32) {
	present, ok := q.Partitions[tp]
	isEarlier := 0 <= epoch && epoch < present
	if !ok || present < 0 || isEarlier {
		q.Partitions[tp] = epoch
	}
}

// Includes reports whether a snapshot needs a partition's log.
func (q *Query) Includes(tp kgox.TopicPartition) bool {
	_, isNamed := q.Partitions[tp]
	return isNamed || q.Topics[tp.Topic] == WholeTopic
}

// A Snapshot is what the brokers have reported for a query.
type Snapshot struct {
	Commits    map[kgox.TopicPartition]Commit
	CommitsErr error

	Cluster     string
	Topics      map[string]TopicState
	Matches     []string // of the patterns, if the query has asked for them
	MetadataErr error

	Logs map[kgox.TopicPartition]LogState // of the partitions of the query
}

// A TopicState is a topic's metadata.
type TopicState struct {
	ID         [16]byte // zero before Kafka 2.8
	Partitions int32
	Err        error
}

// A LogState is what a partition's leader has reported.
type LogState struct {
	HighWatermark int64
	Epoch         int32            // of the leader; -1 if it is unknown
	Bounds        *kgox.Log        // up to the high watermark, with Query.ListBounds
	Stable        *int64           // the last stable offset, with Query.ListStable and read_committed
	EpochEnd      *kgo.EpochOffset // the end of the query's epoch, if that has ended; the offset is -1 if it is unknown
	Err           error

	// HasOnlySkipped means that the offsets from the commit, or else the log's start, up to the goal's end hold no
	// record to handle. A member commits past those, but other clients do not.
	HasOnlySkipped bool
}

// A Commit is the offset that a coordinator stores for a partition.
type Commit struct {
	kgo.EpochOffset // the offset is -1 if nothing is committed
	Metadata        memberbytes.OffsetMetadata
	Err             error
}

package inspect

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/offsetslog"
)

const (
	// compactedBytes is how much of the start of a log is searched first. Compaction leaves one record
	// per key there, so this covers tens of thousands of committed partitions.
	compactedBytes = 8 << 20
	// progressRecords is the number of records between two progress reports.
	progressRecords = 4096
)

// errSearchUnfinished means that the caller's deadline ended a search that was making progress.
var errSearchUnfinished = errors.New("the search of the log is unfinished")

// searchOldLeaders continues the searches that the budget has ended. Only ctx limits it. It reads the start of
// every log first, so that a few long searches do not use up the time of short ones.
func (in *Inspector) searchOldLeaders(ctx context.Context, topic *rpc.OffsetsTopic, results []readRecords, joined map[string]joinedWith) {
	progress := &searchProgress{report: in.logProgress}
	searches := make([]leaderSearch, len(results))
	for i := range results {
		searches[i] = leaderSearch{wanted: oldGroups(&results[i]), joined: joined, result: &results[i], progress: progress}
	}
	eachLog(searches, func(s *leaderSearch) {
		if len(s.wanted) == 0 {
			return
		}
		// The backward search covers these offsets too, and reports any lasting error.
		_ = in.withLogReader(ctx, topic, s.result.partition, func(reader *rpc.LogReader) error { return s.readCompacted(ctx, reader) })
	})
	eachLog(searches, func(s *leaderSearch) {
		if len(s.wanted) == 0 {
			return
		}
		neverBegan := ctx.Err() != nil
		err := in.withLogReader(ctx, topic, s.result.partition, func(reader *rpc.LogReader) error { return s.readBackwards(ctx, reader) })
		if isSlowRead(err) && (s.records > 0 || neverBegan) {
			err = fmt.Errorf("%w: %w", errSearchUnfinished, err)
		}
		s.result.searchErrs = map[string]error{}
		for name, group := range s.wanted {
			s.result.searchErrs[name] = err
			group.Leader = lastingLeader(group, s.compacted[name].record)
		}
	})
}

// oldGroups returns the stable classic groups whose leader is unknown because the budget ended the search.
func oldGroups(result *readRecords) map[string]*Group {
	isOverBudget := errors.Is(result.err, rpc.ErrBudget) || errors.Is(result.err, errLogWait)
	// The timeout of a concurrent read closes the shared connection, so a broker that has responded can look unreachable.
	isInterrupted := kgo.IsRetryableBrokerErr(result.err) || errors.Is(result.err, context.DeadlineExceeded)
	hasResponded := result.found.from < math.MaxInt64
	continues := isOverBudget || (isInterrupted && hasResponded)
	if !continues {
		return nil
	}
	old := map[string]*Group{}
	for name, group := range result.groups {
		_, found := result.found.records[name]
		hasLeader := isClassic(group) && wire.OrEmpty(group.State) == stateStable && len(group.Members) > 0
		if hasLeader && !found && group.Leader == nil {
			old[name] = group
		}
	}
	return old
}

// leaderSearch finds the records of groups that have not rebalanced for a long time, in one partition.
// It keeps at most two record heads per group.
type leaderSearch struct {
	wanted map[string]*Group // groups whose latest record is not found yet
	joined map[string]joinedWith
	result *readRecords
	// compacted has records from the start of the log, which may be outdated.
	compacted map[string]foundRecord
	records   int64
	progress  *searchProgress
}

// readBackwards searches until no group is wanted, or returns why it stopped.
func (s *leaderSearch) readBackwards(ctx context.Context, reader *rpc.LogReader) error {
	start, end, err := reader.Bounds(ctx)
	if err != nil {
		return err
	}
	end = min(end, s.result.found.from)
	reader.Budget = rpc.LogBudget{Records: math.MaxInt64, Bytes: math.MaxInt64}
	inWindow := map[string]foundRecord{}
	visit := func(r *kgo.Record) {
		if name, ok := s.visit(r); ok {
			inWindow[name] = decodeRecord(r, offsetslog.DecodeHead)
		}
	}
	s.result.found.from, err = reader.Backwards(ctx, end, start, visit, func() bool {
		for name, record := range inWindow {
			s.accept(name, record)
		}
		clear(inWindow)
		return len(s.wanted) == 0
	})
	if err == nil && len(s.wanted) > 0 {
		return rpc.ErrLogStart
	}
	return err
}

// readCompacted reads the start of the log, where compaction leaves the record of an old rebalance. It
// accepts the records that the members confirm as current, which saves reading the commits since.
func (s *leaderSearch) readCompacted(ctx context.Context, reader *rpc.LogReader) error {
	ctx, stop := rpc.Share(ctx, rpc.Half)
	defer stop()
	start, end, err := reader.Bounds(ctx)
	if err != nil {
		return err
	}
	end = min(end, s.result.found.from)
	s.compacted = map[string]foundRecord{}
	reader.Budget.Bytes = compactedBytes
	return reader.Scan(ctx, start, end, func(r *kgo.Record) {
		name, ok := s.visit(r)
		if !ok {
			return
		}
		found := decodeRecord(r, offsetslog.DecodeHead)
		s.compacted[name] = found
		if s.joined[name].confirms(found.record) {
			s.accept(name, found)
		}
		if len(s.wanted) == 0 {
			reader.Budget.Bytes = 0 // ends the scan without canceling a request
		}
	})
}

// visit counts r, and returns its group if r is a rebalance of a wanted group.
func (s *leaderSearch) visit(r *kgo.Record) (group string, ok bool) {
	s.records++
	if s.records%progressRecords == 0 {
		s.progress.add(progressRecords)
	}
	key, err := offsetslog.ParseKey(r.Key)
	isRebalance := err == nil && key.Kind == LogGeneration && !r.Attrs.IsControl()
	if !isRebalance || s.wanted[key.Group] == nil {
		return "", false
	}
	return s.wanted[key.Group].Group, true // key.Group would retain the fetch response
}

func (s *leaderSearch) accept(group string, record foundRecord) {
	s.result.found.records[group] = record
	delete(s.wanted, group)
}

// lastingLeader returns the leader in a record of any age, if it must still lead. The coordinator
// replaces a dynamic leader only by removing it, but a static leader that misses a rebalance remains a
// member (ClassicGroup.maybeElectNewJoinedLeader).
func lastingLeader(group *Group, record offsetslog.Head) *string {
	if record.Leader == nil {
		return nil
	}
	for i := range group.Members {
		member := &group.Members[i]
		if member.ID == *record.Leader && member.Instance == nil {
			return record.Leader
		}
	}
	return nil
}

// joinedWith has the previous generation that each member reported in its latest JoinGroup request
// (KIP-792), by member ID. New members and older clients report none.
type joinedWith map[string]int32

func joinedWithOf(d described) joinedWith {
	joined := joinedWith{}
	for i, member := range d.metadata {
		if member.JoinedWith != nil && *member.JoinedWith > 0 {
			joined[d.group.Members[i].ID] = *member.JoinedWith
		}
	}
	return joined
}

// confirms reports whether record is the current generation: its leader last joined from the generation
// before it, and no member has joined from a later generation.
func (j joinedWith) confirms(record offsetslog.Head) bool {
	for _, generation := range j {
		if generation >= record.Generation {
			return false
		}
	}
	previous, reported := j[wire.OrEmpty(record.Leader)]
	return reported && previous == record.Generation-1
}

// searchProgress adds up the records that concurrent searches have read.
type searchProgress struct {
	report  func(records int64) // may be nil
	mu      sync.Mutex
	records int64
}

func (p *searchProgress) add(records int64) {
	if p.report == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records += records
	p.report(p.records)
}

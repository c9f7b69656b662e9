package commit

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/lease"
)

// countCommits counts the commit requests, and rejects each with the result of refuse unless that is nil.
func (r *rig) countCommits(refuse func(*kmsg.OffsetCommitRequest) *kerr.Error) *atomic.Int32 {
	count := new(atomic.Int32)
	r.cluster.ControlKey(int16(kmsg.OffsetCommit), func(request kmsg.Request) (kmsg.Response, error, bool) {
		r.cluster.KeepControl()
		count.Add(1)
		req, resp := request.(*kmsg.OffsetCommitRequest), request.ResponseKind().(*kmsg.OffsetCommitResponse)
		refusal := refuse(req)
		if refusal == nil {
			return nil, nil, false
		}
		for _, t := range req.Topics {
			topic := kmsg.OffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: refusal.Code})
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp, nil, true
	})
	return count
}

func accept(*kmsg.OffsetCommitRequest) *kerr.Error { return nil }

// The coordinator writes a commit as one batch of at most 1 MiB, with the group in each record.
func TestALargeCommitIsSplit(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const partitions = 400
		r := newRig(t, kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(partitions, "t")))
		r.cfg.WithLoad = appending(" " + memberbytes.OffsetMetadata(strings.Repeat("x", 3000)))
		r.countCommits(func(req *kmsg.OffsetCommitRequest) *kerr.Error {
			if len(req.AppendTo(nil)) > 1<<20 {
				return kerr.UnknownServerError
			}
			return nil
		})
		var parts []Partition
		for n := range int32(partitions) {
			p := newPartition(n)
			p.moveTo(int64(n))
			parts = append(parts, p)
		}
		if err := r.commit(t.Context(), parts, pending); err != nil {
			t.Fatal(err)
		}
		stored := r.cluster.GroupInfo("g").Commits["t"]
		for n, p := range parts {
			if got, ok := stored[int32(n)]; !ok || got.Offset != int64(n) || p.Offsets().Committed.Offset != int64(n) {
				t.Fatalf("partition %d: got %+v at the coordinator and %+v, want offset %d", n, got.Offset, p.Offsets(), n)
			}
		}
	})
}

func TestACommitThatCrossesARebalanceIsRepeatedWithoutAFailure(t *testing.T) {
	for _, c := range []struct {
		refusal   *kerr.Error
		rejoining bool
		want      int64
	}{
		{kerr.RebalanceInProgress, true, 5}, {kerr.IllegalGeneration, true, 5}, {kerr.StaleMemberEpoch, false, 5},
		{kerr.IllegalGeneration, false, -1}, // the group has moved on without the member
	} {
		withRig(t, c.refusal.Message, func(t *testing.T, r *rig) {
			if c.rejoining {
				r.tracker().BeginJoin()
			}
			over := time.Now().Add(3 * time.Second)
			r.countCommits(func(*kmsg.OffsetCommitRequest) *kerr.Error {
				if time.Now().Before(over) {
					return c.refusal
				}
				return nil
			})
			r.commitAt(5)
			r.wantStored(r.part, c.want)
			if (len(r.failures) > 0) != (c.want < 0) {
				t.Errorf("got %d CommitFailed events, want one only if the commit is not repeated", len(r.failures))
			}
		})
	}
}

// A group with server-side assignment may have evicted and readmitted a member whose lease has ended.
func TestAnUnsyncedGenerationCommitsOnlyUnderALease(t *testing.T) {
	for name, c := range map[string]struct {
		synced func(r *rig) (string, int32)
		leased bool
		want   int32
	}{
		"synced":             {func(r *rig) (string, int32) { return r.member, r.generation }, false, 1},
		"rejoining":          {func(r *rig) (string, int32) { return r.member, r.generation - 1 }, true, 1},
		"rejoining too late": {func(r *rig) (string, int32) { return r.member, r.generation - 1 }, false, 0},
		"under a new ID":     {func(r *rig) (string, int32) { return "previous", r.generation - 1 }, true, 0},
	} {
		withRig(t, name, func(t *testing.T, r *rig) {
			r.cfg.Leased = func() bool { return c.leased }
			r.syncAs(c.synced(r))
			commits := r.countCommits(accept)
			r.part.moveTo(5)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			if err := r.Final(ctx, r.cfg.Partitions()); commits.Load() != c.want || (err == nil) != (c.want > 0) {
				t.Errorf("got %d commits and error %v, want %d, and an error only without a commit", commits.Load(), err, c.want)
			}
		})
	}
}

// An empty group accepts a commit without a member ID.
func TestAClientWithoutAMemberIDCommitsNothing(t *testing.T) {
	withRig(t, "", func(t *testing.T, r *rig) {
		commits := r.countCommits(accept)
		r.Committer.client = r.cluster.NewClient(t)
		r.part.moveTo(5)
		if err := r.Final(t.Context(), r.cfg.Partitions()); !errors.Is(err, lease.ErrLost) || commits.Load() != 0 {
			t.Errorf("got %d commits and error %v, want none and ErrLost", commits.Load(), err)
		}
	})
}

func TestOffsetsAreCommittedOnlyToTheTopicThatTheyBelongTo(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{"by ID": nil, "by name": {byName}} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				r := newRig(t, newCluster(t), opts...)
				id := r.cfg.Channel.TopicID("t")
				r.countCommits(func(req *kmsg.OffsetCommitRequest) *kerr.Error {
					if opts == nil && req.Topics[0].TopicID != id {
						t.Errorf("got a commit for topic ID %v, want %v", req.Topics[0].TopicID, id)
					}
					return nil
				})
				r.part.update(func(o *Offsets) { o.TopicID, o.Position.Offset = id, 5 })
				r.other.update(func(o *Offsets) { o.TopicID, o.Position.Offset = [16]byte{1}, 5 })
				if err := r.commit(t.Context(), r.cfg.Partitions(), pending); !errors.Is(err, kerr.UnknownTopicID) || !r.other.Offsets().Unknown {
					t.Errorf("got %v and %+v, want UNKNOWN_TOPIC_ID for the partition of the deleted topic", err, r.other.Offsets())
				}
				r.wantStored(r.part, 5)
				r.wantStored(r.other, -1)
			})
		})
	}
}

package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// A Fence is a fencing token: a number that increases with each term. It lets
// an external store reject late writes from a former leader. The store keeps
// the highest token that it has seen, and rejects writes with a lower one. In a
// database, store Number in a 64-bit column:
//
//	UPDATE job SET state = $1, fence = $2 WHERE id = $3 AND fence <= $2
//
// In a consumer group, the token is based on the generation in which the term
// started. Each term starts in a new generation, so a later term has a higher
// token, whichever member leads. With [Hooks], Number is the generation itself.
//
// Generations restart at 1 when an empty group switches between the classic
// protocol and KIP-848. A [Member] keeps tokens increasing across the switch by
// storing the highest token in the metadata of its committed offsets, and does
// so before its term starts. Tokens can still restart at 1 in these cases:
//
//   - Nothing was committed, or only by clients that do not store the token:
//     [Hooks] on your own client, other Kafka clients, and older versions of
//     Member. Their commits also erase the stored token for their partitions.
//   - A former leader never owned a partition, so its tokens were not stored.
//   - The group was deleted with its offsets, by an administrator or by the
//     coordinator. The coordinator deletes an empty group once its offsets have
//     expired (offsets.retention.minutes). If the group never committed, that
//     happens at the next check (offsets.retention.check.interval.ms, ten
//     minutes by default).
//
// If this can happen to your group, combine the token with a number that
// increases with each deployment, or store it under an ID that is unique to
// each incarnation of the group.
//
// In an [Election], Number is the time at which the term was granted, in Unix
// milliseconds on the clock of the process that computed the result. It is
// always higher than every token that the candidates have seen. It therefore
// increases even if the group was deleted, unless that clock was ahead by more
// than the time during which no candidate ran.
type Fence struct {
	Group  string `json:"group"`
	Member string `json:"member"` // the leader's member ID, unique to one run of a client
	Number int64  `json:"number"` // increases with each term
}

// Compare returns -1 if f belongs to an earlier term than other, 0 for the same
// term, and 1 for a later term. Only tokens of the same group are comparable.
// Two members never lead with the same number, unless the group was deleted in
// between.
func (f Fence) Compare(other Fence) int { return cmp.Compare(f.Number, other.Number) }

// String formats the token for logs.
func (f Fence) String() string { return fmt.Sprintf("%s@%d by %s", f.Group, f.Number, f.Member) }

// A group that is emptied and then joined by the other protocol is replaced by a new one, whose
// generations begin again at 1 (GroupMetadataManager.maybeDeleteEmptyClassicGroup and
// maybeDeleteEmptyConsumerGroup). What survives are its offsets. So each commit of a Member
// carries, behind the member id that kgo writes as metadata, a mark: a number that no term so far
// exceeds. It is the generation, unless the group began anew before.
//
// A leader reads all marks before its term begins. If one is of a generation that is still to
// come, or of this one by somebody who is not in it, the group began anew, and the term is
// numbered from there.

// markWith stands between the member id and the mark in the metadata of a commit. More may follow
// after a space, see beganWith.
const markWith = memberbytes.FenceNote

func formatMark(member string, mark int64) string {
	return member + markWith + strconv.FormatInt(mark, 10)
}

// parseMark returns the mark in the metadata of a committed offset and who wrote it, 0 if there is
// none.
func parseMark(metadata *string) (member string, mark int64) {
	if metadata == nil {
		return "", 0
	}
	return memberbytes.ReadFence(*metadata)
}

// numberTerm returns the number of the fence of a term that began in a generation: that
// generation, or more if the group began anew. now is the current generation, and members are in it.
func numberTerm(generation, now int32, members []string, offsets []kmsg.OffsetFetchResponseGroupTopic) int64 {
	var highest int64
	anew := false
	for _, topic := range offsets {
		for _, p := range topic.Partitions {
			by, mark := parseMark(p.Metadata)
			highest = max(highest, mark)
			anew = anew || mark > int64(now) || mark == int64(now) && !slices.Contains(members, by)
		}
	}
	if !anew {
		return int64(generation)
	}
	return highest + int64(generation)
}

// fetchMarks returns what is committed of the group: of the topics given, or of all if that is nil.
func fetchMarks(ctx context.Context, client *kgo.Client, group string, topics []kmsg.OffsetFetchRequestGroupTopic) ([]kmsg.OffsetFetchResponseGroupTopic, error) {
	coordinator, err := loadedCoordinator(ctx, client, group)
	if err != nil {
		return nil, err
	}
	one := kmsg.NewOffsetFetchRequestGroup()
	one.Group, one.Topics = group, topics
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group, req.Groups = group, append(req.Groups, one)
	for _, t := range topics {
		req.Topics = append(req.Topics, kmsg.OffsetFetchRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	answer, err := client.Broker(int(coordinator)).RetriableRequest(ctx, offsetsByName{req})
	if err != nil {
		return nil, err
	}
	resp := answer.(*kmsg.OffsetFetchResponse)
	for _, g := range resp.Groups {
		return g.Topics, kerr.ErrorForCode(g.ErrorCode)
	}
	var all []kmsg.OffsetFetchResponseGroupTopic // before Kafka 3.0
	for _, t := range resp.Topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{Partition: p.Partition, Offset: p.Offset, Metadata: p.Metadata, ErrorCode: p.ErrorCode})
		}
		all = append(all, topic)
	}
	return all, kerr.ErrorForCode(resp.ErrorCode)
}

// offsetsByName keeps to the versions of OffsetFetch that have topics by name.
type offsetsByName struct{ *kmsg.OffsetFetchRequest }

// MaxVersion implements [kmsg.Request].
func (offsetsByName) MaxVersion() int16 { return 9 }

// number finds out the number of t's fence, and has a Member note it. The first channel is closed
// when that is done, or t ended; the second one if it has to wait for what the caller may hold up.
// A coordinator that refuses to say what is committed does not keep the term from beginning: its
// number is the generation then.
func (h *Hooks) number(t *term, client *kgo.Client, s settings) (known, held <-chan struct{}) {
	done, waits := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		// A coordinator may be slow in everything, and then no second try succeeds in the time of the first.
		for patience := s.session / 3; t.ctx.Err() == nil; patience *= 2 {
			ctx, cancel := context.WithTimeout(t.ctx, patience)
			offsets, err := fetchMarks(ctx, client, s.group, nil)
			cancel()
			if err == nil {
				_, now := client.GroupMetadata()
				t.Term.number = numberTerm(t.Generation, max(now, t.Generation), t.members, offsets)
				break
			}
			if refusal, ok := errors.AsType[*kerr.Error](err); ok && !refusal.Retriable {
				break
			}
			sleep(t.ctx, s.interval/10)
		}
		if h.owner.numbered != nil {
			h.owner.numbered(t, sync.OnceFunc(func() { close(waits) }))
		}
	}()
	return done, waits
}

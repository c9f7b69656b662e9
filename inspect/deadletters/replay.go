package deadletters

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/exchange"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/sideclient"
)

const (
	// CodeNotSent means that a replay stopped before all records were sent.
	CodeNotSent inspect.Code = "NOT_SENT"
	// replayBatch is the maximum number of records between progress commits.
	replayBatch = 500
	// batchTimeout bounds a batch, which is completed even after cancellation.
	batchTimeout = 30 * time.Second
)

// Replay applies a plan from [Topic.PlanReplay] unchanged. It sends rate records per second, or as
// fast as possible if rate is 0. Each record keeps its original key, value and headers, and gets
// headers with its origin and replay count.
//
// Progress is committed after each batch of at most 500 records, so if the process is killed, the
// next replay of the same [Request] duplicates at most one batch. If ctx is canceled, Replay
// finishes the current batch. It also stops if another replay of the same request is running.
// Errors then reports the progress, with [CodeNotSent].
//
// It requires WRITE on the destination topics, READ on the progress group, and the ACLs of
// PlanReplay.
func (t *Topic) Replay(ctx context.Context, plan inspect.Answer[*Replay], rate float64) (inspect.Answer[*Replay], error) {
	if len(plan.Errors) > 0 {
		return plan, plan.Errors[0]
	}
	if plan.Data == nil || plan.Data.log == nil {
		return plan, nil
	}
	answer, data := plan, *plan.Data
	answer.Data, data.done = &data, maps.Clone(data.done)
	// If a broker dies, the outcome of in-flight records is unknown. Let them
	// time out, at the risk of duplicates in the next replay.
	writer := sideclient.NewWriter(t.client, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.AllowIdempotentProduceCancellation())
	defer writer.Close()
	s := &sender{t: t, plan: &data, writer: writer, rate: rate, run: progressMetadata{rand.Text(), &data.request.Filter, data.request.MaxReplays}.String(), next: time.Now(), matches: data.request.Filter.matcher()}
	for _, part := range data.log.spans {
		if err := s.send(ctx, part); err != nil {
			p := problem.From(err, t.name, fmt.Sprintf("replay all records of %q", t.name), fmt.Sprintf("WRITE on the destination topics, and READ on %q and on the group %q", t.name, data.Progress))
			tooLarge, isTooLarge := errors.AsType[*tooLargeError](err)
			switch {
			case isTooLarge:
				p.Message = tooLarge.Error()
			case errors.Is(err, errConcurrentReplay):
				p.Message = fmt.Sprintf("stopped, because another replay of the same records of %q is running", t.name)
			case ctx.Err() != nil:
				p.Message = fmt.Sprintf("the replay of %q was interrupted", t.name)
			}
			p.Code = CodeNotSent
			p.Message += fmt.Sprintf("; %d of %d records were sent; repeat the same replay to resume", data.Sent, data.Letters)
			answer.Errors = append(answer.Errors, p)
			return answer, nil
		}
	}
	if gone := data.Letters - data.Sent; gone > 0 {
		answer.Errors = append(answer.Errors, inspect.Problem{
			Code: CodeNotSent, Target: t.name,
			Message: fmt.Sprintf("%d of %d records were deleted from %q before they were sent; use a higher rate or a longer retention", gone, data.Letters, t.name),
		})
		return answer, nil
	}
	data.Done = true
	return answer, nil
}

type sender struct {
	t       *Topic
	plan    *Replay
	writer  *sideclient.Writer
	rate    float64
	run     string    // the encoded progressMetadata, unique to this replay
	next    time.Time // earliest time for the next batch
	matches func(Letter) bool
}

// send replays the matching records in one span.
func (s *sender) send(ctx context.Context, part span) error {
	if part.from >= part.to {
		return nil
	}
	limit := replayBatch
	if s.rate > 0 {
		limit = min(max(int(s.rate/10), 1), replayBatch)
	}
	err := s.plan.log.reader.Read(ctx, rpc.PartitionID{Topic: s.t.name, Partition: part.partition}, part.from, part.to, func(records []*kgo.Record, next int64) error {
		var batch []Letter
		for i, r := range records {
			if letter := Read(r); s.matches(letter) && letter.Origin != nil && letter.Replays < s.plan.request.MaxReplays {
				batch = append(batch, letter)
			}
			if len(batch) == limit || len(batch) > 0 && i == len(records)-1 {
				if err := s.write(ctx, batch, part.partition, r.Offset+1); err != nil {
					return err
				}
				batch = nil
			}
		}
		return nil
	})
	if err != nil || ctx.Err() != nil {
		return errors.Join(err, ctx.Err())
	}
	return s.commitProgress(ctx, part.partition, part.to)
}

// write waits for the rate limit, sends a batch, and commits next as the
// progress.
func (s *sender) write(ctx context.Context, batch []Letter, partition int32, next int64) error {
	if !rpc.Sleep(ctx, time.Until(s.next)) || ctx.Err() != nil {
		return ctx.Err()
	}
	if s.rate > 0 {
		s.next = time.Now().Add(time.Duration(float64(len(batch)) / s.rate * float64(time.Second)))
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), batchTimeout)
	defer cancel()
	records := make([]*kgo.Record, len(batch))
	for i, letter := range batch {
		records[i] = s.plan.record(letter)
	}
	// Send the first record alone. If it stopped an earlier replay and fails
	// again, the records after it are not duplicated.
	first := 0
	if s.plan.Sent == 0 {
		first = 1
	}
	sent, err := s.writer.Write(ctx, records[:first]...)
	if err == nil {
		sent, err = s.writer.Write(ctx, records[first:]...)
		sent += first
	}
	if err != nil {
		next = batch[sent].Offset
	}
	if sideclient.IsTooLarge(err) {
		err = &tooLargeError{partition, next, records[sent].Topic, err}
	}
	if sent == 0 {
		return err
	}
	s.plan.Sent += int64(sent)
	s.t.progress(s.plan.Sent, s.plan.Letters)
	return cmp.Or(err, s.commitProgress(ctx, partition, next))
}

// A tooLargeError reports a dead-letter record that its destination topic rejects.
type tooLargeError struct {
	partition int32
	offset    int64
	to        string
	cause     error
}

func (e *tooLargeError) Error() string {
	return fmt.Sprintf("the dead-letter record at %d:%d is too large for topic %q; raise the topic's max.message.bytes (%v)", e.partition, e.offset, e.to, e.cause)
}

func (e *tooLargeError) Unwrap() error { return e.cause }

// record builds the record to replay. It keeps the original partition, to
// preserve per-key order.
func (r *Replay) record(letter Letter) *kgo.Record {
	route, _ := r.request.route(letter)
	back := memberbytes.Replay{Count: letter.Replays + 1, To: route.To, Topic: letter.Origin.Topic, Partition: -1, Offset: -1, Time: -1}
	partition := letter.Partition
	if letter.Origin.Partition != nil {
		partition = *letter.Origin.Partition
		back.Partition = partition
	}
	if letter.Origin.Offset != nil {
		back.Offset = *letter.Origin.Offset
	}
	if letter.Origin.Time != nil {
		back.Time = letter.Origin.Time.UnixMilli()
	}
	return &kgo.Record{
		Topic: route.To, Partition: partition % r.partitions[route.To],
		Key: letter.Record.Key, Value: letter.Record.Value, Headers: append(letter.Headers(), back.Headers()...),
	}
}

// progress is a replay's committed position in one partition.
type progress struct {
	offset int64
	run    string // the commit metadata
}

var errConcurrentReplay = errors.New("another replay is running")

// commitProgress commits next, or returns errConcurrentReplay if another replay
// has committed since this one last did.
func (s *sender) commitProgress(ctx context.Context, partition int32, next int64) error {
	now, err := s.t.readProgress(ctx, s.plan.Progress)
	if err != nil {
		return err
	}
	if now[partition] != s.plan.done[partition] {
		return errConcurrentReplay
	}
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: s.t.name, Partition: partition, At: next, LeaderEpoch: -1, Metadata: s.run})
	committed, err := exchange.Await(ctx, func() (kadm.OffsetResponses, error) {
		return kadm.NewClient(s.t.client).CommitOffsets(ctx, s.plan.Progress, offsets)
	})
	if err = errors.Join(err, committed.Error()); err == nil {
		s.plan.done[partition] = progress{next, s.run}
	}
	return err
}

// readProgress returns a replay's committed progress by partition.
func (t *Topic) readProgress(ctx context.Context, group string) (map[int32]progress, error) {
	fetched, err := exchange.Await(ctx, func() (kadm.OffsetResponses, error) {
		return kadm.NewClient(t.client).FetchOffsets(ctx, group)
	})
	done := map[int32]progress{}
	if errors.Is(err, kerr.GroupIDNotFound) {
		return done, nil
	}
	fetched.Each(func(r kadm.OffsetResponse) {
		err = errors.Join(err, r.Err)
		if r.Topic == t.name && r.At >= 0 {
			done[r.Partition] = progress{r.At, r.Metadata}
		}
	})
	return done, err
}

package member

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/sideclient"
)

// ErrDeadLetter is wrapped by Failure.Err when OnFailure returned [DeadLetter]
// but the records could not be written to Config.DeadLetterTopic. OnFailure is
// then called again, and should return a different decision if the partition
// must not wait for that topic.
var ErrDeadLetter = errors.New("the dead-letter records were not acknowledged")

// setAside writes the records as dead letters. If they cannot be written it asks what becomes
// of them, with another failure, until they are written or something else is chosen. It returns
// false if the partition was given up, or the run ended, before that.
func (r *run) setAside(l *lane, f *Failure) (Decision, *Failure, bool) {
	defer l.setUnwritten(nil)
	l.setUnwritten(errNotWritten)
	cause, handled, attempt := f.Err, f.Attempts, 0
	for {
		f = &Failure{Topic: f.Topic, Partition: f.Partition, Records: f.Records, Err: cause, monitoring: f.monitoring}
		for f.Attempts < r.m.cfg.writeAttempts() {
			if attempt > 0 && !r.sleep(l, r.m.backoff(attempt)) {
				return DeadLetter, f, false
			}
			attempt++
			f.Attempts++
			ended, err := r.writeDeadLetters(l, f, handled)
			if ended || err == nil {
				return DeadLetter, f, !ended
			}
			l.setUnwritten(fmt.Errorf("%w by topic %q; %s: %w", errNotWritten, r.m.cfg.DeadLetterTopic, letterAdvice(err), err))
			err = fmt.Errorf("%w by topic %q; %s: %w", ErrDeadLetter, r.m.cfg.DeadLetterTopic, letterAdvice(err), err)
			r.m.emit(Event{Kind: EventHandlerFailed, Topic: f.Topic, Partition: f.Partition, Offset: f.Records[0].Offset, Records: len(f.Records), Attempt: attempt, Err: err})
			if f.Attempts == r.m.cfg.writeAttempts() || isTooLarge(err) {
				f.Err = fmt.Errorf("%w; handler error: %w", err, cause)
				break
			}
		}
		if decision, ok := r.ask(l, f); !ok || decision != DeadLetter {
			return decision, f, ok
		}
	}
}

// writeDeadLetters makes one attempt to write the failure's records. The added headers can push a record
// that its source topic accepted over the same limit, so it drops the error text, and then all added
// headers, rather than block the partition.
func (r *run) writeDeadLetters(l *lane, f *Failure, attempts int) (ended bool, err error) {
	bare := false
	ended, err = r.write(l, f,
		func(ctx context.Context) []*kgo.Record { return r.m.deadLetters(ctx, f, attempts, errorText(f.Err)) },
		func(ctx context.Context) []*kgo.Record { return r.m.deadLetters(ctx, f, attempts, "") },
		func(ctx context.Context) []*kgo.Record { bare = true; return r.m.bareDeadLetters(ctx, f) },
	)
	if bare && !ended && err == nil {
		r.m.cfg.Logger.Warn("a record was dead-lettered without dead-letter headers, so groupctl cannot replay it; raise max.message.bytes of the dead-letter topic",
			"group", r.m.cfg.Group, "topic", f.Topic, "partition", f.Partition, "offset", f.Records[0].Offset, "deadLetterTopic", r.m.cfg.DeadLetterTopic)
	}
	return ended, err
}

// letterAdvice says what to do about dead letters that are refused.
func letterAdvice(err error) string {
	switch {
	case sideclient.IsUnknownTopic(err):
		return "create it"
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return "grant the principal WRITE on it"
	case isTooLarge(err):
		return "raise its max.message.bytes, or return another decision from OnFailure"
	}
	return "check its brokers"
}

// isTooLarge reports whether records are refused for what they are, so that trying again does
// not help.
func isTooLarge(err error) bool {
	return sideclient.IsTooLarge(err) || errors.Is(err, kerr.InvalidRecord)
}

// checkDeadLetterTopic looks at the start whether dead letters can be written, and reports it
// until they can: the first bad record may come much later.
func (m *Member) checkDeadLetterTopic(ctx context.Context) {
	look := time.NewTicker(time.Minute)
	defer look.Stop()
	for told := ""; ; {
		err := m.mayWriteLetters(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if err.Error() != told {
			told = err.Error()
			m.emit(Event{Kind: EventDeadLetterTopic, Topic: m.cfg.DeadLetterTopic, Err: err})
		}
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
	}
}

// mayWriteLetters asks brokers, until one answers, whether the dead letter topic exists and may
// be written.
func (m *Member) mayWriteLetters(ctx context.Context) error {
	req := kmsg.NewPtrMetadataRequest()
	req.IncludeTopicAuthorizedOperations = true
	asked := kmsg.NewMetadataRequestTopic()
	asked.Topic = &m.cfg.DeadLetterTopic
	req.Topics = append(req.Topics, asked)
	for {
		call, cancel := context.WithTimeout(ctx, m.settings.session)
		resp, err := req.RequestWith(call, m.client)
		cancel()
		if err == nil && len(resp.Topics) == 1 {
			topic := resp.Topics[0]
			err = kerr.ErrorForCode(topic.ErrorCode)
			const write = 1 << kmsg.ACLOperationWrite
			if err == nil && topic.AuthorizedOperations != math.MinInt32 && topic.AuthorizedOperations&write == 0 {
				err = kerr.TopicAuthorizationFailed
			}
			if err == nil || !kerr.IsRetriable(err) || errors.Is(err, kerr.UnknownTopicOrPartition) {
				if err != nil {
					err = fmt.Errorf("cannot write dead-letter records to topic %q; %s: %w", m.cfg.DeadLetterTopic, letterAdvice(err), err)
				}
				return err
			}
		}
		if !sleep(ctx, m.settings.interval) { // EventWaiting reports that no broker answers
			return nil
		}
	}
}

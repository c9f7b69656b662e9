package retry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/faults"
	"github.com/groupkit/groupkit/member/internal/request"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// checkInterval is how often retry topics are checked, and a dead-letter topic with a problem.
const checkInterval = time.Minute

const checkAction = "check or create the retry topics"

// Problem returns why a retry topic is unusable, or nil if no problem is known.
func (w *Writer) Problem(topic string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, outdated := w.problems[topic].(noSourceError); outdated {
		return nil
	}
	return w.problems[topic]
}

// A noSourceError reports that a retry topic waits for its source topic. It does not prevent a write,
// because the record to write proves that the source exists by now.
type noSourceError struct{ error }

func (e noSourceError) Unwrap() error { return e.error }

// maintainTopics creates retry topics whenever they are missing, and reports each new problem with them. It calls
// checked after each check that has nothing left to create.
func (w *Writer) maintainTopics(ctx context.Context, checked func()) {
	var usable map[string][16]byte
	var last lastCheck
	listed := false
	attempt := 0
	for {
		listed = listed || w.consumeFormerTopics(ctx)
		began := time.Now()
		found, err := w.checkTopics(ctx, &last)
		if ctx.Err() != nil {
			return
		}
		w.events.Faults().Attempt(faults.RetryTopicCheck, checkAction, began, err)
		if err == nil {
			w.setProblems(found.problems)
		}

		pause := checkInterval
		switch {
		case errors.Is(err, kgox.ErrZooKeeperTimeout): // an earlier check would only meet the guard's backoff
		case err != nil || found.pending || !listed:
			attempt++
			pause = xsync.Backoff(attempt)
		default:
			attempt = 0
			checked()
			if !maps.Equal(usable, found.usable) {
				usable = found.usable
				w.client.ForceMetadataRefresh() // or the member would consume new topics minutes later
			}
		}
		if !xtime.Sleep(ctx, min(pause, topicInterval)) { // limits the rate of rechecks
			return
		}
		select {
		case <-time.After(pause - topicInterval):
		case <-w.recheck:
		case <-ctx.Done():
			return
		}
	}
}

func (w *Writer) setProblems(problems map[string]error) {
	w.mu.Lock()
	reported := w.problems
	w.problems = problems
	w.mu.Unlock()
	topics := slices.Sorted(maps.Keys(problems))
	var first error
	if len(topics) > 0 {
		first = problems[topics[0]]
	}
	w.events.Faults().Set(faults.RetryTopics, first)
	for _, topic := range topics {
		if err := problems[topic]; reported[topic] == nil || reported[topic].Error() != err.Error() {
			w.events.Emit(events.Event{Kind: events.RetryTopic, Topic: topic, Err: err})
		}
	}
}

// consumeFormerTopics subscribes to the retry topics of delays that are no longer configured, so that
// their records are not lost. It reports whether a broker responded.
func (w *Writer) consumeFormerTopics(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, w.settings.Session)
	defer cancel()
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, w.client) // all topics
	if err != nil {
		return false
	}
	for _, topic := range resp.Topics {
		if topic.Topic == nil || topic.ErrorCode != 0 || slices.Contains(w.cfg.Topics, *topic.Topic) || w.cfg.Lookup(*topic.Topic) == nil {
			continue
		}
		w.mu.Lock()
		w.former = append(w.former, *topic.Topic)
		w.mu.Unlock()
		w.client.AddConsumeTopics(*topic.Topic)
	}
	return true
}

// A topicCheck is the result of createTopics.
type topicCheck struct {
	usable   map[string][16]byte   // topic IDs by name
	problems map[string]error      // by name
	seen     map[string]topicState // of the retry and source topics that the principal may describe
	pending  bool                  // some were just created, and have to be checked again
}

// checkTopics is createTopics, but returns the last result while that is still valid.
func (w *Writer) checkTopics(ctx context.Context, last *lastCheck) (topicCheck, error) {
	writeDenied := w.denied.Swap(false)
	if !writeDenied && last.isReusable() {
		ctx, cancel := context.WithTimeout(ctx, w.settings.Session)
		defer cancel()
		resp, err := kgox.MetadataRequest(slices.Collect(maps.Keys(last.seen))...).RequestWith(ctx, w.client)
		if err != nil || maps.Equal(statesIn(resp), last.seen) {
			return last.topicCheck, err
		}
	}
	found, err := w.createTopics(ctx)
	last.record(found, err)
	return found, err
}

// createTopics checks the retry topics, and creates the missing ones.
func (w *Writer) createTopics(ctx context.Context) (topicCheck, error) {
	bounded, cancel := context.WithTimeout(ctx, w.settings.Session)
	defer cancel()
	found := topicCheck{usable: make(map[string][16]byte), problems: make(map[string]error)}
	retries := w.cfg.all()
	var names []string
	for _, topic := range retries {
		names = append(names, topic.Source, topic.Name)
	}
	req := kgox.MetadataRequest(names...)
	req.IncludeTopicAuthorizedOperations = true
	resp, err := req.RequestWith(bounded, w.client)
	if err != nil {
		return found, err
	}
	found.seen = statesIn(resp)
	topics := make(map[string]*kmsg.MetadataResponseTopic)
	for i := range resp.Topics {
		if t := &resp.Topics[i]; t.Topic != nil {
			topics[*t.Topic] = t
		}
	}
	findBrokers := sync.OnceValues(func() (adminBrokers, error) { return w.findAdminBrokers(ctx, resp) })
	for _, retry := range retries {
		topic, source := topics[retry.Name], topics[retry.Source]
		if topic == nil || source == nil {
			return found, errors.New("the metadata response omits a topic")
		}
		problem := kerr.ErrorForCode(topic.ErrorCode)
		if problem == nil {
			problem = checkAuthorized(topic, 1<<kmsg.ACLOperationRead|1<<kmsg.ACLOperationWrite)
		}
		missing := errors.Is(problem, kerr.UnknownTopicOrPartition)
		switch {
		case problem == nil:
			found.usable[retry.Name] = topic.TopicID
		case missing && source.ErrorCode != 0:
			found.problems[retry.Name] = noSourceError{fmt.Errorf("retry topic %q will be created once topic %q can be described: %w", retry.Name, retry.Source, kerr.ErrorForCode(source.ErrorCode))}
		case missing:
			brokers, err := findBrokers()
			if err != nil {
				return found, err
			}
			refused, err := w.createTopic(ctx, brokers, retry, source)
			if err != nil {
				return found, err
			}
			if refused == nil {
				found.pending = true
				continue
			}
			found.problems[retry.Name] = fmt.Errorf("retry topic %q does not exist and cannot be created; %s: %w", retry.Name, createAdvice(retry.Source, refused), refused)
		case kerr.IsRetriable(problem): // it has just been created
			found.pending = true
		default:
			found.problems[retry.Name] = fmt.Errorf("cannot use retry topic %q; %s: %w", retry.Name, retryAdvice(problem), problem)
		}
	}
	return found, nil
}

// checkAuthorized returns an error if the brokers report that the principal lacks one of the operations.
func checkAuthorized(topic *kmsg.MetadataResponseTopic, operations int32) error {
	if topic.AuthorizedOperations != math.MinInt32 && topic.AuthorizedOperations&operations != operations {
		return kerr.TopicAuthorizationFailed
	}
	return nil
}

// retryAdvice says what to do about a retry topic that cannot be used.
func retryAdvice(err error) string {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return "grant the principal DESCRIBE, READ and WRITE on it"
	}
	return Advice(err)
}

// watchDeadLetterTopic reports an unusable dead-letter topic until it is fixed, because the first failed
// record may come much later.
func (w *Writer) watchDeadLetterTopic(ctx context.Context) {
	defer w.events.Faults().Set(faults.DeadLetterTopic, nil)
	reported := ""
	var denials request.Denials
	for {
		err := w.checkDeadLetterTopic(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if err.Error() != reported {
			reported = err.Error()
			problem := fmt.Errorf("cannot write dead-letter records to topic %q; %s: %w", w.cfg.DeadLetterTopic, Advice(err), err)
			w.events.Faults().Set(faults.DeadLetterTopic, problem)
			w.events.Emit(events.Event{Kind: events.DeadLetterTopic, Topic: w.cfg.DeadLetterTopic, Err: problem})
		}
		pause := checkInterval
		if request.IsDenied(err) {
			pause = denials.Add()
		}
		select {
		case <-time.After(pause):
		case <-w.written:
			return
		case <-ctx.Done():
			return
		}
	}
}

// checkDeadLetterTopic returns why the topic is missing or not writable. It retries until a broker responds.
func (w *Writer) checkDeadLetterTopic(ctx context.Context) error {
	req := kgox.MetadataRequest(w.cfg.DeadLetterTopic)
	req.IncludeTopicAuthorizedOperations = true
	for {
		call, cancel := context.WithTimeout(ctx, w.settings.Session)
		resp, err := req.RequestWith(call, w.client)
		cancel()
		if err == nil && len(resp.Topics) == 1 {
			err = cmp.Or(kerr.ErrorForCode(resp.Topics[0].ErrorCode), checkAuthorized(&resp.Topics[0], 1<<kmsg.ACLOperationWrite))
			if !kerr.IsRetriable(err) || errors.Is(err, kerr.UnknownTopicOrPartition) {
				return err
			}
		}
		if !xtime.Sleep(ctx, w.settings.Pace()) {
			return nil
		}
	}
}

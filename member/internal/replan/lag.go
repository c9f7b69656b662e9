package replan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/request"
)

const (
	// lagWindow is how long a record may wait before it counts as backlog. It is much longer than the
	// commit interval.
	lagWindow = 30 * time.Second
	// minBaseline is the minimum weight of a partition, in records, so that a few slow records move nothing.
	minBaseline = 10
)

// Lag weighs partitions by their backlog.
type Lag struct {
	Channel *channel.Channel
	// RetryDelay returns how long records wait in a topic before they are due. It may be nil.
	RetryDelay func(topic string) time.Duration
}

// A consumedLog is a group's position in a partition.
type consumedLog struct {
	at     int64 // the group's offset
	recent int64 // the first offset within lagWindow
	end    int64
}

// Weights returns the weights of all partitions of the topics.
func (l Lag) Weights(ctx context.Context, topics []assign.Topic) (map[string][]float64, error) {
	var parts, retried []kgox.TopicPartition
	for _, topic := range topics {
		from := len(parts)
		for p := range topic.Partitions {
			parts = append(parts, kgox.TP(topic.Name, p))
		}
		if l.delay(topic.Name) > 0 {
			retried = append(retried, parts[from:]...)
		}
	}
	if len(parts) == 0 {
		return nil, nil
	}

	var starts, recent, due, ends map[kgox.TopicPartition]int64
	var all sync.WaitGroup
	all.Go(func() { starts = l.offsets(ctx, parts, kgox.AtStart) })
	all.Go(func() { ends = l.offsets(ctx, parts, kgox.AtEnd) })
	all.Go(func() { recent = l.dueSince(ctx, parts, lagWindow) })
	all.Go(func() { due = l.dueSince(ctx, retried, 0) })
	commits, err := request.Commits(ctx, l.Channel, parts)
	all.Wait()
	if err != nil {
		return nil, fmt.Errorf("cannot fetch the offsets of group %q: %w", l.Channel.Settings().Group, err)
	}

	logs := make(map[kgox.TopicPartition]*consumedLog, len(parts))
	for _, tp := range parts {
		start, hasStart := starts[tp]
		since, hasSince := recent[tp]
		end, hasEnd := ends[tp]
		if !hasStart || !hasSince || !hasEnd {
			continue
		}
		if next, retries := due[tp]; retries && next >= 0 {
			end = next // later records are not due yet
		}
		if since < 0 { // no recent record
			since = end
		}
		logs[tp] = &consumedLog{at: start, recent: min(since, end), end: end}
	}
	startsAtEnd := kgox.PartsOf(kgox.Value[kgo.Offset](l.Channel.Client(), kgo.ConsumeStartOffset)).At == kgox.AtEnd
	for _, c := range commits {
		switch log := logs[c.TopicPartition]; {
		case log == nil:
		case c.Err != nil:
			delete(logs, c.TopicPartition)
		case c.Offset < 0 && startsAtEnd:
			log.at = log.end
		default:
			log.at = max(log.at, c.Offset)
		}
	}
	if len(logs) == 0 {
		return nil, errors.New("the lag of every partition is unknown, because the brokers did not respond or rejected the request; check their logs")
	}
	return weighLag(topics, logs), nil
}

func (l Lag) delay(topic string) time.Duration {
	if l.RetryDelay == nil {
		return 0
	}
	return l.RetryDelay(topic)
}

func (l Lag) offsets(ctx context.Context, parts []kgox.TopicPartition, timestamp int64) map[kgox.TopicPartition]int64 {
	return request.Offsets(ctx, l.Channel, parts, timestamp, kgox.IsolationOf(l.Channel.Client()), request.ListTimeout)
}

// dueSince returns the first offset of each partition that was not yet written, or not yet due in its
// retry topic, the given time ago. It is -1 if there is none.
func (l Lag) dueSince(ctx context.Context, parts []kgox.TopicPartition, ago time.Duration) map[kgox.TopicPartition]int64 {
	byDelay := make(map[time.Duration][]kgox.TopicPartition)
	for _, tp := range parts {
		delay := l.delay(tp.Topic)
		byDelay[delay] = append(byDelay[delay], tp)
	}
	offsets := make(map[kgox.TopicPartition]int64, len(parts))
	var mu sync.Mutex
	var all sync.WaitGroup
	for delay, parts := range byDelay {
		all.Go(func() {
			listed := l.offsets(ctx, parts, time.Now().Add(-ago-delay).UnixMilli())
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(offsets, listed)
		})
	}
	all.Wait()
	return offsets
}

// weighLag returns the weights. Partitions that are missing from logs count as having no backlog.
func weighLag(topics []assign.Topic, logs map[kgox.TopicPartition]*consumedLog) map[string][]float64 {
	received := 0.0
	for _, log := range logs {
		received += float64(log.end - log.recent)
	}
	baseline := max(received/float64(max(len(logs), 1)), minBaseline)
	weights := make(map[string][]float64, len(topics))
	for _, topic := range topics {
		of := make([]float64, topic.Partitions)
		for p := range of {
			of[p] = baseline
			if log := logs[kgox.TP(topic.Name, int32(p))]; log != nil {
				of[p] += float64(max(log.recent-log.at, 0))
			}
		}
		weights[topic.Name] = of
	}
	return weights
}

package replan

import (
	"context"
	"errors"
	"fmt"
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
	// SampleInterval is the precision of a record's age.
	SampleInterval = 10 * time.Second
	// minBaseline is the minimum weight of a partition, in records, so that a few slow records move nothing.
	minBaseline = 10
)

// Lag weighs partitions by their backlog. It tells the age of records from end offsets that it has sampled,
// because their timestamps come from other clocks. Timestamps stand in only until it has enough samples. It is
// safe for concurrent use.
type Lag struct {
	// RetryDelay returns how long records wait in a topic before they are due. It may be nil.
	RetryDelay func(topic string) time.Duration

	mu        sync.Mutex
	histories map[kgox.TopicPartition]history
}

// A consumedLog is a group's position in a partition.
type consumedLog struct {
	at     int64 // the group's offset
	recent int64 // all earlier offsets have been due for lagWindow
	end    int64 // recent, plus the records that become due in one lagWindow

	young bool // the samples do not reach back far enough, so end is the end offset and recent is unknown
}

// Sample records the end offsets of the topics, and forgets all other topics. Call it every [SampleInterval].
func (l *Lag) Sample(ctx context.Context, c *channel.Channel, topics []assign.Topic) {
	parts := PartitionsOf(topics)
	l.record(parts, offsets(ctx, c, parts, kgox.AtEnd))
}

// record adds end offsets to the histories, and returns the logs of their partitions, without the group's offset.
func (l *Lag) record(parts []kgox.TopicPartition, ends map[kgox.TopicPartition]int64) map[kgox.TopicPartition]*consumedLog {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	histories, logs := make(map[kgox.TopicPartition]history, len(parts)), make(map[kgox.TopicPartition]*consumedLog, len(ends))
	for _, tp := range parts {
		h := l.histories[tp]
		if end, known := ends[tp]; known {
			delay := l.delay(tp.Topic)
			h = h.add(sample{now, end}, delay)
			recent, received := h.window(now.Add(-delay))
			logs[tp] = &consumedLog{recent: recent, end: recent + received}
			if h.before(now.Add(-delay-lagWindow)) < 0 {
				logs[tp] = &consumedLog{end: end, young: true}
			}
		}
		histories[tp] = h
	}
	l.histories = histories
	return logs
}

// Weights returns the weights of all partitions of the topics.
func (l *Lag) Weights(ctx context.Context, c *channel.Channel, topics []assign.Topic) (map[string][]float64, error) {
	parts := PartitionsOf(topics)
	if len(parts) == 0 {
		return nil, nil
	}

	var starts map[kgox.TopicPartition]int64
	var logs map[kgox.TopicPartition]*consumedLog
	var all sync.WaitGroup
	all.Go(func() { starts = offsets(ctx, c, parts, kgox.AtStart) })
	all.Go(func() {
		logs = l.record(parts, offsets(ctx, c, parts, kgox.AtEnd))
		l.guessAges(ctx, c, logs)
	})
	commits, err := request.Commits(ctx, c, parts)
	all.Wait()
	if err != nil {
		return nil, fmt.Errorf("cannot fetch the offsets of group %q: %w", c.Settings().Group, err)
	}

	for tp, log := range logs {
		var known bool
		if log.at, known = starts[tp]; !known {
			delete(logs, tp)
		}
	}
	startsAtEnd := kgox.PartsOf(kgox.Value[kgo.Offset](c.Client(), kgo.ConsumeStartOffset)).At == kgox.AtEnd
	for _, commit := range commits {
		switch log := logs[commit.TopicPartition]; {
		case log == nil:
		case commit.Err != nil:
			delete(logs, commit.TopicPartition)
		case commit.Offset < 0 && startsAtEnd:
			log.at = log.end
		default:
			log.at = max(log.at, commit.Offset)
		}
	}
	if len(logs) == 0 {
		return nil, errors.New("the lag of every partition is unknown, because the brokers did not respond or rejected the request; check their logs")
	}
	return weighLag(topics, logs), nil
}

// guessAges completes young logs from record timestamps. Otherwise each new leader would undo its predecessor's
// moves in the middle of a backlog.
func (l *Lag) guessAges(ctx context.Context, c *channel.Channel, logs map[kgox.TopicPartition]*consumedLog) {
	byDelay := make(map[time.Duration][]kgox.TopicPartition)
	for tp, log := range logs {
		if log.young {
			byDelay[l.delay(tp.Topic)] = append(byDelay[l.delay(tp.Topic)], tp)
		}
	}
	for delay, parts := range byDelay {
		due := time.Now().Add(-delay)
		recent := offsets(ctx, c, parts, due.Add(-lagWindow).UnixMilli())
		var pending map[kgox.TopicPartition]int64
		if delay > 0 {
			pending = offsets(ctx, c, parts, due.UnixMilli())
		}
		for _, tp := range parts {
			log := logs[tp]
			if first, known := pending[tp]; known && first >= 0 {
				log.end = min(log.end, first)
			}
			switch first, known := recent[tp]; {
			case !known:
				log.end = 0
			case first < 0: // no recent record
				log.recent = log.end
			default:
				log.recent = min(first, log.end)
			}
		}
	}
}

func (l *Lag) delay(topic string) time.Duration {
	if l.RetryDelay == nil {
		return 0
	}
	return l.RetryDelay(topic)
}

func offsets(ctx context.Context, c *channel.Channel, parts []kgox.TopicPartition, at int64) map[kgox.TopicPartition]int64 {
	return request.Offsets(ctx, c, parts, at, kgox.IsolationOf(c.Client()), request.ListTimeout)
}

// PartitionsOf lists all partitions of the topics.
func PartitionsOf(topics []assign.Topic) (parts []kgox.TopicPartition) {
	for _, topic := range topics {
		for p := range topic.Partitions {
			parts = append(parts, kgox.TP(topic.Name, p))
		}
	}
	return parts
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

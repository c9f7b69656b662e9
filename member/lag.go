package member

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
)

// lagWindow is how long a record may wait before it counts as lag. It is much longer than the time
// between two commits.
const lagWindow = 30 * time.Second

// minTraffic is what a partition weighs at least without lag, in records, so that a few slow records
// move nothing.
const minTraffic = 10

// lag weighs partitions by how far the group is behind, see [LoadPolicy].
func (h *Hooks) lag(ctx context.Context, topics []assign.Topic) (map[string][]float64, error) {
	client, group, err := h.attached(ctx)
	if err != nil {
		return nil, err
	}
	var parts []topicPartition
	asked := make([]kmsg.OffsetFetchRequestGroupTopic, len(topics))
	for i, topic := range topics {
		asked[i].Topic = topic.Name
		for p := range topic.Partitions {
			parts = append(parts, topicPartition{topic.Name, p})
			asked[i].Partitions = append(asked[i].Partitions, p)
		}
	}
	if len(parts) == 0 {
		return nil, nil
	}
	logs := make(map[topicPartition]*consumedLog, len(parts))
	var starts, recent, due, ends map[topicPartition]int64
	var all sync.WaitGroup
	level := isolationOf(client)
	fromEnd := originOf(optValue[kgo.Offset](client, kgo.ConsumeStartOffset)).At == atEnd
	all.Go(func() { starts = listOffsets(ctx, client, parts, atStart, level) })
	all.Go(func() { ends = listOffsets(ctx, client, parts, atEnd, level) })
	all.Go(func() { recent = h.dueSince(ctx, client, parts, lagWindow, level) })
	all.Go(func() { due = h.dueSince(ctx, client, h.retried(parts), 0, level) })
	commits, err := fetchMarks(ctx, client, group, asked)
	all.Wait()
	if err != nil {
		return nil, fmt.Errorf("cannot fetch the offsets of group %q: %w", group, err)
	}
	for _, tp := range parts {
		start, known := starts[tp]
		since, timed := recent[tp]
		end, ended := ends[tp]
		if !known || !timed || !ended {
			continue
		}
		if next, waits := due[tp]; waits && next >= 0 {
			end = next // what is behind it waits for its time
		}
		if since < 0 { // there is no record since then
			since = end
		}
		logs[tp] = &consumedLog{at: start, recent: min(since, end), end: end}
	}
	for _, topic := range commits {
		for _, p := range topic.Partitions {
			tp := topicPartition{topic.Topic, p.Partition}
			if p.ErrorCode != 0 {
				delete(logs, tp)
			} else if log := logs[tp]; log != nil && p.Offset < 0 && fromEnd {
				log.at = log.end // members begin there
			} else if log != nil {
				log.at = max(log.at, p.Offset)
			}
		}
	}
	if len(logs) == 0 {
		return nil, errors.New("the lag of every partition is unknown, because the brokers did not respond or rejected the request; check their logs")
	}
	return weighLag(topics, logs), nil
}

// retried returns the partitions of retry topics.
func (h *Hooks) retried(parts []topicPartition) (retried []topicPartition) {
	for _, tp := range parts {
		if h.retryDelay(tp.topic) > 0 {
			retried = append(retried, tp)
		}
	}
	return retried
}

func (h *Hooks) retryDelay(topic string) time.Duration {
	if h.owner.retryDelay == nil {
		return 0
	}
	return h.owner.retryDelay(topic)
}

// dueSince returns the first offset of each partition that could not be handled so long ago: it was not
// written by then, or not due in its retry topic. It is -1 if there is none.
func (h *Hooks) dueSince(ctx context.Context, client *kgo.Client, parts []topicPartition, ago time.Duration, level int8) map[topicPartition]int64 {
	byDelay := make(map[time.Duration][]topicPartition)
	for _, tp := range parts {
		delay := h.retryDelay(tp.topic)
		byDelay[delay] = append(byDelay[delay], tp)
	}
	offsets := make(map[topicPartition]int64, len(parts))
	var mu sync.Mutex
	var all sync.WaitGroup
	for delay, these := range byDelay {
		all.Go(func() {
			listed := listOffsets(ctx, client, these, time.Now().Add(-ago-delay).UnixMilli(), level)
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(offsets, listed)
		})
	}
	all.Wait()
	return offsets
}

// A consumedLog is how far a partition is consumed, and what is in it.
type consumedLog struct {
	at     int64 // the group's offset
	recent int64 // the first offset within the lagWindow
	end    int64
}

// weighLag returns the weights. Partitions that are not in logs weigh as if they had no lag.
func weighLag(topics []assign.Topic, logs map[topicPartition]*consumedLog) map[string][]float64 {
	received := 0.0
	for _, log := range logs {
		received += float64(log.end - log.recent)
	}
	traffic := max(received/float64(max(len(logs), 1)), minTraffic)
	weights := make(map[string][]float64, len(topics))
	for _, topic := range topics {
		of := make([]float64, topic.Partitions)
		for p := range of {
			of[p] = traffic
			if log := logs[topicPartition{topic.Name, int32(p)}]; log != nil {
				of[p] += float64(max(log.recent-log.at, 0))
			}
		}
		weights[topic.Name] = of
	}
	return weights
}

// attached returns the client and its group. A client may join a moment before Attach is called.
func (h *Hooks) attached(ctx context.Context) (*kgo.Client, string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for {
		h.mu.Lock()
		client, group := h.client, h.settings.group
		h.mu.Unlock()
		if client != nil {
			return client, group, nil
		}
		if !sleep(ctx, 10*time.Millisecond) {
			return nil, "", errors.New("the hooks have no client; call Attach after creating it")
		}
	}
}

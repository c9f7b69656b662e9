package member

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/sideclient"
)

const (
	// writeTimeout bounds one attempt to write records that failed: kgo alone tries some errors for ever.
	writeTimeout = 30 * time.Second
	// topicPatience is how much of it a topic has that does not exist, and may just be created.
	topicPatience = 10 * time.Second
	// topicInterval is how often the member looks for such a topic.
	topicInterval = time.Second
	// topicAge is how long the member relies on what it knows of one that exists.
	topicAge = time.Minute
)

// write writes copies of the failure's records to one topic, in a handler slot. ended reports that the
// partition was revoked, or the run ended, first. Each version of the copies is written only if the
// previous one is too large for the topic.
func (r *run) write(l *lane, f *Failure, versions ...func(context.Context) []*kgo.Record) (ended bool, err error) {
	c := r.begin(l, f.Records)
	if c == nil {
		return true, nil
	}
	defer r.end(c)
	ctx, cancel := context.WithTimeout(c, writeTimeout)
	defer cancel()
	for _, copies := range versions {
		records := copies(ctx)
		ended, err = r.writeTo(ctx, c, f, records, topicAge)
		if sideclient.IsUnknownTopic(err) && !errors.Is(err, errNoTopic) { // deleted or recreated since the last write
			ended, err = r.writeTo(ctx, c, f, records, time.Nanosecond)
		}
		if !sideclient.IsTooLarge(err) {
			break
		}
	}
	return ended || err != nil && c.Err() != nil, err
}

// writeTo writes the copies once their topic exists according to metadata of at most the given age.
func (r *run) writeTo(ctx context.Context, c *call, f *Failure, copies []*kgo.Record, age time.Duration) (ended bool, err error) {
	partitions, ended, err := r.awaitTopic(ctx, c.lane, copies[0].Topic, age)
	if ended || err != nil {
		return ended, err
	}
	for i, record := range f.Records { // for partitioners such as kgo.ManualPartitioner
		_, partition, _ := Origin(record)
		copies[i].Partition = max(partition, 0) % max(partitions, 1)
	}
	// kgo ignores ctx once a record is in flight. Waiting for it avoids a duplicate, but must end with the call.
	_, err = prompt(c, func(context.Context) (int, error) { return r.m.writer.Write(ctx, copies...) })
	return false, err
}

// errNoTopic reports that a topic is still missing after awaitTopic waited for it.
var errNoTopic = fmt.Errorf("%w", kerr.UnknownTopicOrPartition)

// awaitTopic returns a topic's partition count, or 0 if it is unknown. It waits for a missing topic
// itself, because kgo's wait would delay a rebalance, and canceling one record fails all for that topic.
func (r *run) awaitTopic(ctx context.Context, l *lane, name string, age time.Duration) (partitions int32, ended bool, err error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = askedTopics([]string{name})
	for began := time.Now(); ; age = min(age, topicInterval) {
		resp, err := prompt(ctx, func(ctx context.Context) (*kmsg.MetadataResponse, error) {
			return r.m.client.RequestCachedMetadata(ctx, req, age)
		})
		if err != nil || len(resp.Topics) != 1 {
			return 0, false, nil // the write reports why
		}
		if topic := resp.Topics[0]; topic.ErrorCode != kerr.UnknownTopicOrPartition.Code {
			return int32(len(topic.Partitions)), false, nil
		}
		if r.m.cfg.asRetryTopic(name) != nil {
			r.m.retryTopics.checkNow()
		}
		if time.Since(began) >= topicPatience || r.m.retryTopics.problem(name) != nil {
			return 0, false, errNoTopic
		}
		if age <= topicInterval && !r.sleep(l, topicInterval) {
			return 0, true, nil
		}
	}
}

// startWriter creates the writer of dead-letter and retry records, which connects at its first write.
func (m *Member) startWriter() {
	m.writer = sideclient.NewWriter(m.client, sideclient.ProduceHooks(m.client))
	m.inBackground(func(ctx context.Context) {
		<-ctx.Done()
		m.writer.Close()
	})
}

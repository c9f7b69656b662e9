package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/channel"
)

// An idHandler logs its calls with the first byte of the topic ID.
type idHandler struct {
	Handler
	calls *[]string
}

func (h idHandler) Start(ctx context.Context, _ string, _ int64) (int64, error) {
	*h.calls = append(*h.calls, fmt.Sprint("start ", callstate.TopicID(ctx)[0]))
	return 0, nil
}

func (h idHandler) Close(_ context.Context, cause error) error {
	*h.calls = append(*h.calls, fmt.Sprint("close ", errors.Is(cause, ErrNotStarted)))
	return nil
}

func TestTopicIDIsTheSameInOpenAndStart(t *testing.T) {
	for name, c := range map[string]struct {
		assigned byte
		failures int
		want     []string
	}{
		"the same topic":      {1, 0, []string{"open 1", "start 1"}},
		"an unknown ID":       {0, 0, []string{"open 1", "start 1"}},
		"a recreated topic":   {2, 0, []string{"open 1", "close true", "open 2", "start 2"}},
		"a failure to reopen": {2, 1, []string{"open 1", "close true", "open 2", "open 2", "start 2"}},
	} {
		var calls []string
		failures := c.failures
		h := &topicHandler{open: func(ctx context.Context, _ kgox.TopicPartition) (Handler, error) {
			calls = append(calls, fmt.Sprint("open ", callstate.TopicID(ctx)[0]))
			if len(calls) > 1 && failures > 0 {
				failures--
				return nil, errors.ErrUnsupported
			}
			return idHandler{calls: &calls}, nil
		}}
		err := h.openFor(t.Context(), [16]byte{1})
		for range c.failures + 1 {
			_, err = h.Start(callstate.WithTopicID(t.Context(), [16]byte{c.assigned}), "", 1)
		}
		if err != nil || !slices.Equal(calls, c.want) {
			t.Errorf("%s: got %q and %v, want %q", name, calls, err, c.want)
		}
	}
}

// The replacement is opened with the context of Start, which is canceled if Start fails.
func TestTopicIDReplacementDoesNotOutliveItsContext(t *testing.T) {
	var opens, starts, closes int
	h := &topicHandler{open: func(opened context.Context, _ kgox.TopicPartition) (Handler, error) {
		opens++
		return script{
			start: func(context.Context) error {
				starts++
				if starts == 1 {
					return errBroken
				}
				return opened.Err()
			},
			close: func(context.Context) error { closes++; return nil },
		}, nil
	}}
	err := h.openFor(t.Context(), [16]byte{1})
	for range 2 {
		ctx, cancel := context.WithCancel(callstate.WithTopicID(t.Context(), [16]byte{2}))
		_, err = h.Start(ctx, "", 1)
		cancel()
	}
	if err != nil || opens != 3 || closes != 2 {
		t.Errorf("got %v from the second Start, %d opens and %d closes, want nil, 3 and 2", err, opens, closes)
	}
}

func TestTopicIDIsRequestedIfKgoLacksIt(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		ch := channel.For(cluster.NewClient(t), kgox.Settings{})
		var got [16]byte
		open := WithTopicID(ch, func(ctx context.Context, _ kgox.TopicPartition) (Handler, error) {
			got = callstate.TopicID(ctx)
			return idHandler{}, nil
		})
		if _, err := open(t.Context(), kgox.TP("t", 0)); err != nil || got != cluster.TopicInfo("t").TopicID {
			t.Errorf("got ID %x and %v, want %x", got, err, cluster.TopicInfo("t").TopicID)
		}
		if _, err := open(t.Context(), kgox.TP("missing", 0)); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("got %v for a missing topic, want UNKNOWN_TOPIC_OR_PARTITION", err)
		}
	})
}

package consume_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// panicAt is a kgo hook that panics when the record with this offset is polled.
type panicAt int64

func (offset panicAt) OnFetchRecordUnbuffered(r *kgo.Record, polled bool) {
	if polled && r.Offset == int64(offset) {
		panic(errDown)
	}
}

func TestRunPassesOnThePanicOfAPoll(t *testing.T) {
	inWorld(t, 5, func(t *testing.T, w *world) {
		m, err := member.New(configure(member.Config{Client: append(w.Client(), kgo.WithHooks(panicAt(5)))}))
		if err != nil {
			t.Fatal(err)
		}
		handle := member.Each(sleeping(time.Millisecond))
		panicked := make(chan bool, 1)
		go func() {
			defer func() { panicked <- recover() == errDown }()
			_ = m.RunUntil(t.Context(), handle)
		}()
		w.want(5)
		w.fill(5, 0)
		time.Sleep(time.Second)
		if len(panicked) == 0 || !<-panicked {
			t.Fatal("got no panic from RunUntil, want that of the hook")
		}

		w.fill(5, 0)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := m.Run(ctx, handle); err == nil {
			t.Error("got nil from the next run, want an error: it would skip the records of that poll")
		}
		if err := m.Close(ctx); err != nil {
			t.Errorf("got %v from Close, want nil", err)
		}
		w.want(5)
	})
}

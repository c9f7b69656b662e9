package looking

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/exchange"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

const (
	// DefaultWatchRate is how many requests a second go to each broker by default.
	DefaultWatchRate = 2
	// lookEvery is the time between two looks at the same thing.
	lookEvery = time.Second
	// lookTimeout is how long a broker may take to answer one.
	lookTimeout = 5 * time.Second
)

// Options has the fields of inspect.Watched, with the same meaning.
type Options struct {
	Elections, Groups bool
	Topics            []string
	GroupNames        []string
	Rate              float64
	Controllers       *kgo.Client
	StallAfter        time.Duration
}

// look is one answer. It is passed to a differ.
type look func(*watch.Differ) []watch.Event

// watcher looks at one cluster.
type watcher struct {
	Source
	what  Options
	pace  *ask.Pace
	looks chan look
	all   sync.WaitGroup

	mu     sync.Mutex
	layout layout
	names  map[string]*watchedGroup
	// lists is how many groups each broker listed last, since the brokers last changed.
	lists map[int32]int
	// searched has the brokers that were asked for groups without a coordinator since then.
	searched map[int32]bool
	// read is the offset up to which each partition of __consumer_offsets was read.
	read map[int32]int64
	// controllerAnswered is when a controller last answered at its own listener.
	controllerAnswered time.Time
	// controllerSeen is when any answer last named the controller.
	controllerSeen time.Time
	// moved is closed and replaced when the layout changes.
	moved chan struct{}
}

// layout is which brokers there are and what they do.
type layout struct {
	brokers []int32
	// metadata is the broker that is asked for metadata.
	metadata *int32
	// offsets has the leader of each partition of __consumer_offsets, -1 for none. It is empty
	// if the topic does not exist or may not be seen.
	offsets   []int32
	offsetsID [16]byte
	// modulus is the partition count with which the brokers hash group names; positive if offsets
	// is not empty.
	modulus int32
	// offsetsHidden is whether an ACL is missing to see __consumer_offsets, or it was not seen yet.
	offsetsHidden bool
}

// place returns a group's partition of __consumer_offsets and its leader, -1 for none. offsets
// must not be empty.
func (l layout) place(group string) (partition, leader int32) {
	partition = offsetslog.Partition(group, l.modulus)
	if int(partition) >= len(l.offsets) {
		return partition, -1
	}
	return partition, l.offsets[partition]
}

// offsetsAbsent reports whether there is no __consumer_offsets, and so no group. Some services
// hide the topic by saying that it does not exist, so that is true only if no broker lists a
// group. The caller holds the lock.
func (w *watcher) offsetsAbsent() bool {
	if len(w.layout.offsets) > 0 || w.layout.offsetsHidden {
		return false
	}
	return !slices.ContainsFunc(w.layout.brokers, func(node int32) bool {
		groups, listed := w.lists[node]
		return !listed || groups > 0
	})
}

// Looks yields looks until ctx ends.
func Looks(ctx context.Context, from Source, what Options) iter.Seq[look] {
	return func(yield func(look) bool) {
		ctx, cancel := context.WithCancel(ctx)
		w := &watcher{
			Source: from, what: what, pace: ask.NewPace(what.Rate), looks: make(chan look),
			names: map[string]*watchedGroup{}, lists: map[int32]int{}, searched: map[int32]bool{}, read: map[int32]int64{}, moved: make(chan struct{}),
		}
		defer w.all.Wait()
		defer cancel()
		w.all.Go(func() { w.watchPartitions(ctx) })
		if what.Elections {
			w.all.Go(func() { w.watchController(ctx) })
			if what.Controllers != nil {
				w.watchControllers(ctx)
			}
		}
		if what.Groups {
			for _, name := range what.GroupNames {
				w.names[name] = &watchedGroup{named: true}
			}
			w.all.Go(func() { w.watchCoordinators(ctx) })
			w.all.Go(func() { w.watchOffsets(ctx) })
		}
		for {
			select {
			case taken := <-w.looks:
				if !yield(taken) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// send passes a look on. It returns false if nobody wants more.
func (w *watcher) send(ctx context.Context, taken look) bool {
	select {
	case w.looks <- taken:
		return true
	case <-ctx.Done():
		return false
	}
}

// sight names what a look looks at, as in [watch.FailedLook].
type sight struct {
	part string
	node *int32
	of   string
}

// saw passes on a look that succeeded.
func (w *watcher) saw(ctx context.Context, what sight, at time.Time, taken look) bool {
	return w.send(ctx, func(d *watch.Differ) []watch.Event {
		return append(d.Saw(what.part, what.node, what.of, at), taken(d)...)
	})
}

// failed reports a look that failed, and when it began.
func (w *watcher) failed(ctx context.Context, what sight, began time.Time, p problem.Problem) bool {
	if ctx.Err() != nil {
		return false
	}
	failure := watch.FailedLook{
		Began: began, At: time.Now(), Part: what.part, Node: what.node, Of: what.of, Code: string(p.Code), Message: p.Message,
	}
	return w.send(ctx, func(d *watch.Differ) []watch.Event { return d.Failed(failure) })
}

// nothingMore is a look that reports only its success.
func nothingMore(*watch.Differ) []watch.Event { return nil }

// askInTurn sends one request to one broker when it is its turn. It does not retry, because
// looks are repeated anyway. It returns the time just before the request was sent.
func askInTurn[R kmsg.Response](ctx context.Context, w *watcher, node int32, urgent bool, limit time.Duration, req kmsg.Request) (R, time.Time, error) {
	var none R
	if !w.pace.Wait(ctx, node, urgent) {
		return none, time.Now(), ctx.Err()
	}
	return askNow[R](ctx, w, node, limit, req)
}

// askNow sends a request whose turn it is.
func askNow[R kmsg.Response](ctx context.Context, w *watcher, node int32, limit time.Duration, req kmsg.Request) (R, time.Time, error) {
	at := time.Now()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	resp, err := exchange.Await(ctx, func() (kmsg.Response, error) { return w.Client.Broker(int(node)).Request(ctx, req) })
	r, err := ask.As[R](resp, err)
	if err != nil {
		err = problem.BrokerError{Node: node, Err: err}
	}
	return r, at, err
}

// lacks does what [ask.Cluster.UnsupportedAs] does, in its turn and within a look's time.
func (w *watcher) lacks(ctx context.Context, node int32, key int16, err error) error {
	if !ask.MayLack(err) || !w.pace.Wait(ctx, node, true) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	return w.Cluster.UnsupportedAs(ctx, node, key, err)
}

// awaitLayout waits until the brokers are known. It returns false if ctx ends first.
func (w *watcher) awaitLayout(ctx context.Context) bool {
	known, moved := w.layoutNow()
	if len(known.brokers) > 0 {
		return true
	}
	select {
	case <-moved:
		return true
	case <-ctx.Done():
		return false
	}
}

func (w *watcher) layoutNow() (layout, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.layout, w.moved
}

// setLayout keeps the layout that a look at partitions showed, and returns the brokers that
// are gone.
func (w *watcher) setLayout(now layout) (gone []int32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	was := w.layout
	w.layout = now
	for _, node := range was.brokers {
		if !slices.Contains(now.brokers, node) {
			gone = append(gone, node)
		}
	}
	if !slices.Equal(was.brokers, now.brokers) {
		clear(w.lists) // groups may be at others
		clear(w.searched)
	}
	if !slices.Equal(was.brokers, now.brokers) || !slices.Equal(was.offsets, now.offsets) || was.modulus != now.modulus {
		close(w.moved)
		w.moved = make(chan struct{})
	}
	return gone
}

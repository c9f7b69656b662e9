package looking

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/exchange"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

// watchController asks one broker after the other, and does not wait for those that
// hold the question back, as they do while a controller dies.
func (w *watcher) watchController(ctx context.Context) {
	var mu sync.Mutex
	asked := map[int32]bool{}
	sent := map[int32]bool{} // those of them that have the question, and have not answered
	var last int32 = -1
	if !w.awaitLayout(ctx) {
		return
	}
	for began := time.Now(); ask.Pause(ctx, time.Until(began)); began = began.Add(lookEvery) {
		if w.what.Controllers != nil && w.hasController() {
			continue
		}
		known, _ := w.layoutNow()
		mu.Lock()
		node := nextFree(known, last, asked)
		if node == nil {
			waits := len(sent) < len(asked)
			mu.Unlock()
			if waits {
				continue // the brokers hold nothing back: it is their rate
			}
			w.failed(ctx, sight{part: partController}, time.Now(), problem.Problem{
				Code: problem.Timeout, Message: "cannot determine the controller: no broker responds to DescribeQuorum, as happens while there is no controller; check that a majority of the voters is up",
			})
			continue
		}
		asked[*node] = true
		mu.Unlock()
		last = *node
		w.all.Go(func() {
			defer func() {
				mu.Lock()
				defer mu.Unlock()
				delete(asked, *node)
				delete(sent, *node)
			}()
			if w.pace.Wait(ctx, *node, false) {
				mu.Lock()
				sent[*node] = true
				mu.Unlock()
				w.lookAtController(ctx, *node, func() {
					mu.Lock()
					defer mu.Unlock()
					delete(sent, *node)
				})
			}
		})
	}
}

// nextFree returns the next broker that has no question to answer. It prefers brokers that are
// not asked for metadata.
func nextFree(known layout, last int32, asked map[int32]bool) *int32 {
	var spare *int32
	after := slices.IndexFunc(known.brokers, func(n int32) bool { return n > last })
	for i := range known.brokers {
		node := &known.brokers[(max(0, after)+i)%len(known.brokers)]
		switch {
		case asked[*node]:
		case known.metadata != nil && *known.metadata == *node && len(known.brokers) > 1:
			spare = node
		default:
			return node
		}
	}
	return spare
}

// lookAtController asks one broker, and calls answered when it holds the question back no longer.
func (w *watcher) lookAtController(ctx context.Context, node int32, answered func()) {
	req := ask.HeldQuorumRequest()
	resp, began, err := askNow[*kmsg.DescribeQuorumResponse](ctx, w, node, ask.HeldTimeout, req)
	answered()
	var quorum *ask.QuorumPartition
	if err == nil {
		quorum, err = ask.QuorumFrom(resp)
	}
	if err != nil {
		w.mu.Lock()
		known := w.controllerSeen.After(began)
		w.mu.Unlock()
		if known {
			return // another said who it is while this one held the question back
		}
		err = w.lacks(ctx, node, req.Key(), err)
		w.failed(ctx, sight{part: partController}, began, ask.QuorumProblem(err, errors.Is(err, kerr.UnsupportedVersion)))
		return
	}
	// A question that was held back is answered as things are in the end.
	at := time.Now()
	w.mu.Lock()
	w.controllerSeen = at
	w.mu.Unlock()
	w.saw(ctx, sight{part: partController}, at, func(d *watch.Differ) []watch.Event { return d.Controller(controllerLook(quorum, at)) })
}

// controllersSilent is how long no controller may answer until the brokers are asked.
const controllersSilent = 2 * time.Second

// watchControllers asks all controllers at their own listener. Those that do not lead answer
// only that.
func (w *watcher) watchControllers(ctx context.Context) {
	for i, seed := range w.what.Controllers.SeedBrokers() {
		// They may have nothing in common with the brokers but their numbers.
		paced := math.MinInt32 + int32(i)
		w.all.Go(func() {
			for began := time.Now(); ask.Pause(ctx, time.Until(began.Add(lookEvery))); began = time.Now() {
				if w.pace.Wait(ctx, paced, false) {
					w.askController(ctx, seed)
				}
			}
		})
	}
}

func (w *watcher) askController(ctx context.Context, seed *kgo.Broker) {
	began := time.Now()
	asking, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	resp, err := exchange.Await(asking, func() (kmsg.Response, error) {
		return seed.Request(asking, ask.QuorumRequest())
	})
	r, err := ask.As[*kmsg.DescribeQuorumResponse](resp, err)
	var quorum *ask.QuorumPartition
	if err == nil {
		quorum, err = ask.QuorumFrom(r)
	}
	if err != nil {
		// Controllers that do not lead fail too. Report it only if none leads.
		if !w.hasController() {
			w.failed(ctx, sight{part: partControllers}, began, w.controllersProblem(err))
		}
		return
	}
	at := time.Now()
	w.mu.Lock()
	w.controllerAnswered, w.controllerSeen = at, at
	w.mu.Unlock()
	w.saw(ctx, sight{part: partController}, at, func(d *watch.Differ) []watch.Event {
		return append(d.Saw(partControllers, nil, "", at), d.Controller(controllerLook(quorum, at))...)
	})
}

// controllersProblem says why no controller names the leader, with the error of the last one
// asked.
func (w *watcher) controllersProblem(err error) problem.Problem {
	seeds, _ := w.what.Controllers.OptValue(kgo.SeedBrokers).([]string)
	p := problem.From(err, problem.Cluster, "", "")
	p.Message = fmt.Sprintf("no controller at %s reports the quorum leader, so the brokers are polled instead; check that these are controller listeners, whether they require TLS or SASL, and that DESCRIBE on the cluster is granted (%v)", strings.Join(seeds, ", "), err)
	return p
}

// hasController reports whether a controller has answered lately.
func (w *watcher) hasController() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(w.controllerAnswered) < controllersSilent
}

func controllerLook(quorum *ask.QuorumPartition, at time.Time) watch.ControllerLook {
	return watch.ControllerLook{At: at, Controller: watch.Controller{Node: wire.Known(quorum.LeaderID), Epoch: quorum.LeaderEpoch}}
}

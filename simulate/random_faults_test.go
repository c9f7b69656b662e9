//go:build seeded

package simulate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
)

// defaultFaults is FAULTS if it is not set. The top of walks.sh describes each name.
const defaultFaults = "cut,early,late,load,lost,reject,move,slow,mixed,freeze,grow,reconfigure,followers,crashloop,stepdown," +
	"delete,latency,bandwidth,busy,overload,drop,rst,clock,subscribe,fallback,session,takeover"

// hostFaults hit the network of one process for d.
var hostFaults = map[string]func(h *Host, d time.Duration){
	"cut":    (*Host).Cut,
	"late":   func(h *Host, d time.Duration) { h.Down.Hold(d) }, // responses
	"early":  func(h *Host, d time.Duration) { h.Up.Hold(d) },   // requests
	"lost":   func(h *Host, _ time.Duration) { h.Break() },      // both
	"reject": (*Host).RejectWrites,
}

// clusterFaults hit all processes.
var clusterFaults = map[string]func(w *randomRun, d time.Duration){
	"move": func(w *randomRun, _ time.Duration) { w.move(0) },
	"load": (*randomRun).move,
	"slow": func(w *randomRun, d time.Duration) { w.slowReplication(d / 10) },

	"overload": (*randomRun).overload,
}

// A selection holds the features that FAULTS and the seed enable in a run.
type selection struct {
	faults   []string // of hostFaults, greyFaults and clusterFaults
	episodes []func(*randomRun)

	mixed      bool // some members use KIP-848, and the group converts between the protocols
	fallbacks  bool // with mixed, some members are configured for KIP-848, but fall back to the classic protocol
	delays     bool // candidates use TakeoverDelay
	stepsDown  bool // candidates use StepDownAfter, and the Lead of some fails
	resets     bool // the group's offsets are changed while it runs
	static     bool // some members have an instance id, and restart
	topics     bool // members differ in their topics, and a restart may change them
	traits     bool // the same for traits
	subscribes bool // running members add and remove a topic
	clocks     bool // processes and producers have wrong wall clocks, and those of processes are set while they run
	observers  bool // some processes of an election are not candidates
}

func selectFaults(names string, seed uint64, load workload) (selection, error) {
	s := selection{episodes: []func(*randomRun){(*randomRun).checkLiveness}}
	s.clocks = slices.Contains(strings.Split(names, ","), "clock") && seed%5 < 2
	for name := range strings.SplitSeq(names, ",") {
		switch name {
		case "clock":
			if s.clocks {
				s.faults = append(s.faults, name)
			}
		case "mixed":
			s.mixed = seed%2 == 0 // the other runs have more rebalances
		case "fallback":
			s.fallbacks = seed%4 == 0
		case "session":
			if load.kind == "Run" && seed%2 == 0 {
				s.episodes = append(s.episodes, (*randomRun).changeSession)
			}
		case "takeover":
			s.delays = load.kind == "Elect" && seed%3 != 1
		case "stepdown":
			s.stepsDown = load.kind == "Elect" && seed%2 == 1
		case "reset":
			s.resets = load.kind == "Run"
		case "reject":
			if load.deadLetters || load.forwards {
				s.faults = append(s.faults, name)
			}
		case "latency", "bandwidth", "busy", "overload", "drop", "rst":
			if seed%3 != 0 { // the other runs have more of the other faults
				s.faults = append(s.faults, name)
			}
		case "subscribe":
			s.subscribes = load.kind != "Elect"
		case "static":
			s.static = true
		case "reconfigure":
			s.static, s.topics, s.traits = true, true, seed%2 == 1 // Kafka's assignors ignore traits
			s.episodes = append(s.episodes, (*randomRun).reconfigure)
		case "freeze":
			s.episodes = append(s.episodes, (*randomRun).freezeCoordinator)
		case "grow":
			s.episodes = append(s.episodes, (*randomRun).growTopic)
		case "delete":
			if load.partitions && !s.clocks { // after a deletion, only clocks keep tokens increasing
				s.episodes = append(s.episodes, (*randomRun).deleteGroup)
			}
		case "followers":
			s.episodes = append(s.episodes, (*randomRun).disturbFollowers)
		case "crashloop":
			s.episodes, s.observers = append(s.episodes, (*randomRun).crashLoop), true
		default:
			if hostFaults[name] == nil && clusterFaults[name] == nil {
				return s, fmt.Errorf("FAULTS has the unknown name %q; the head of walks.sh lists the names", name)
			}
			s.faults = append(s.faults, name)
		}
	}
	return s, nil
}

// disturb makes a process crash, leave or restart, or injects a fault.
func (w *randomRun) disturb(p *runProcess) {
	switch n := w.roll(6); {
	case n <= 2 && p.instance != "" && w.roll(2) == 0:
		w.restartStatic(p)
	case n == 0:
		w.count(p.host)
		p.crashed.Store(true)
		p.host.Cut(time.Hour)
		w.leave(p)
	case n == 1:
		w.leave(p)
	default:
		w.fault(p.host)
	}
}

// fault injects a random fault into the host's network or into the cluster.
func (w *randomRun) fault(h *Host) {
	if w.calm || len(w.faults) == 0 {
		return
	}
	kind, d := w.faults[w.roll(len(w.faults))], time.Duration(w.roll(int(2*w.session)))
	inject := hostFaults[kind]
	if grey := greyFaults[kind]; grey != nil {
		inject = func(h *Host, d time.Duration) { grey(w, h, d) }
		if kind != "rst" {
			d *= greyStretch
		}
	}
	if kind == "clock" {
		inject = func(h *Host, _ time.Duration) { w.setClock(h) }
	}
	if w.spared != nil && (inject == nil || h == w.spared.host) {
		return
	}
	w.t.Logf("%s, %s: %s", h.Name, kind, d)
	if inject == nil {
		clusterFaults[kind](w, d)
	} else {
		w.health.hostFault(h, d)
		inject(h, d)
	}
	w.count(h)
}

// drawSkew returns the error of a wall clock. Virtual time begins in the year 2000.
func (w *randomRun) drawSkew() time.Duration {
	sizes := []time.Duration{0, time.Second, w.session, 10 * time.Minute, 3 * time.Hour, 25 * 365 * 24 * time.Hour}
	return sizes[w.roll(len(sizes))] * time.Duration(1-2*w.roll(2))
}

func (w *randomRun) setClock(h *Host) {
	h.skew = w.drawSkew()
	w.t.Logf("the clock of %s is off by %s", h.Name, h.skew)
}

// count counts a fault of a host, or a cluster fault that w.health has already recorded.
func (w *randomRun) count(h *Host) {
	w.mu.Lock()
	w.faulty++
	w.mu.Unlock()
	w.health.count(h)
}

func (w *randomRun) move(loading time.Duration) {
	w.health.clusterFault(loading)
	broker := w.c.running(int32(w.roll(brokers)))
	if broker == w.c.Coordinator() && w.static {
		// Model this reload as a broker restart. Moves to another broker and back cover reloads that members do
		// not notice.
		w.c.BreakConnections(broker)
	}
	w.c.Move(broker, loading)
}

func (w *randomRun) slowReplication(delay time.Duration) {
	w.health.replication(delay)
	w.c.SlowReplication(delay)
}

// resetOffsets resets the offsets of the running group, and injects a fault into the host that does so. The reset
// may fail, but the checks of CheckCommits still apply.
func (w *randomRun) resetOffsets() {
	w.reset++
	h, when := w.c.Host(fmt.Sprint(resetter, w.reset)), time.Duration(w.roll(int(w.session)))
	// Rewind only a little: all records must be handled again before the next idle check.
	to := max(0, w.c.PartitionInfos("t")[0].HighWatermark-int64(w.roll(50)))
	w.t.Logf("%s resets the group to %d", h.Name, to)
	w.leaving.Go(func() {
		time.Sleep(when)
		w.fault(h)
	})
	w.leaving.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		response, err := h.resetLive(ctx, to)
		w.t.Logf("%s is done: %v, %v", h.Name, err, response.Errors)
	})
}

// deleteGroup restarts all processes in a new group of the same name. Only the offsets are copied, as when an
// operator renames a group, so Kafka forgets all fencing tokens.
func (w *randomRun) deleteGroup() {
	w.calm = true
	defer func() { w.calm = false }()
	w.checkLiveness()
	w.thawBroker() // the operator's client is not under test
	stopped := slices.Clone(w.processes)
	for _, p := range stopped {
		w.terminate(p)
	}
	if plain := w.plainClient; plain != nil { // a later step starts another
		w.plainClient = nil
		plain.client.Close()
	}
	w.leaving.Wait()
	time.Sleep(w.rebalance + w.session)
	w.removeDead()

	var offsets kadm.Offsets
	w.fetchOffsets().Each(func(o kadm.OffsetResponse) { offsets.AddOffset(o.Topic, o.Partition, o.At, -1) })
	client := w.c.Host("administrator").Client(kgo.MaxVersions(kversion.V4_0_0())) // responses have topic names
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.DeleteGroup(w.t.Context(), "g"); err != nil {
		w.t.Fatalf("cannot delete the group after all processes have ended: %v", err)
	}
	if err := admin.CommitAllOffsets(w.t.Context(), "g", offsets); err != nil {
		w.t.Fatalf("cannot restore the offsets: %v", err)
	}
	w.t.Logf("the group was deleted")
	w.deleted++
	for _, p := range stopped {
		w.start(p.processConfig)
	}
	w.checkLiveness()
}

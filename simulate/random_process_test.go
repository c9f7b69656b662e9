//go:build seeded

package simulate

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// runTopics are the topics of a run. Every member subscribes to the first.
var runTopics = []string{"t", "u"}

// runPartitions are their partition counts at the start.
var runPartitions = map[string]int32{"t": 4, "u": 1}

// A processConfig is the configuration of a process, which a restart keeps or changes.
type processConfig struct {
	instance string // empty for a dynamic member
	rack     string
	topics   []string
	traits   member.Traits
	kip848   bool
	fallback bool // it is configured for KIP-848, but uses the classic protocol
	handOver bool
	stateful bool // it uses RunPartitions
	fansOut  bool // its handler produces from child goroutines
	warmUp   time.Duration
	startup  startup
	tuning   tuning
	deferral deferral
	onCancel reaction

	priority int32
	observer bool
}

// canLead reports whether the process may use the options that need ClassicProtocol.
func (c processConfig) canLead() bool { return !c.kip848 && !c.fallback }

// A runProcess is a process of a randomized run.
type runProcess struct {
	processConfig
	configured []string // the topics at its start
	host       *Host
	client     *kgo.Client    // nil in an election
	member     *clockedMember // with Run
	controls   *controls
	state      func() member.State
	leading    func() bool
	owns       func(topic string, partition int32) bool
	close      func(context.Context) error
	stopping   atomic.Bool
	crashed    atomic.Bool // it was cut off before it was stopped; the end of the faults can end the cut
	ran        atomic.Bool // a partition handler was called
	succeeded  atomic.Bool // a handler call returned nil, with a live context

	steppedDown atomic.Bool // because of StepDownAfter

	deferring member.Handler // nil unless it uses Defer or Sink

	assigned []assign.TopicPartitions // from its last event; guarded by randomRun.mu
	data     []byte                   // the same
	stalled  []string                 // by partitionName, the partitions that it may refuse; also guarded
}

func (w *randomRun) newConfig() (config processConfig) {
	if w.kind == "Elect" {
		return processConfig{priority: int32(w.roll(3)), observer: w.observers && w.roll(4) == 0}
	}
	if w.racks {
		config.rack = rackName(w.roll(3))
	}
	if w.static && w.roll(2) == 0 {
		config.instance = fmt.Sprint("i", w.started+1)
	}
	if w.kind == "Run" {
		config.kip848 = w.mixed && w.roll(3) == 0
		mayFallBack := w.mixed && w.fallbacks && !config.kip848 && config.instance == "" // kgo alone misses a static member's new topics
		config.fallback = mayFallBack && w.roll(2) == 0
		config.handOver = config.canLead() && w.roll(2) == 0
		config.tuning = w.drawTuning()
		config.fansOut = w.forwards && w.styles.IntN(2) == 0
		config.stateful = w.stored || w.partitions && w.roll(4) > 0
		config.deferral = w.drawDeferral(config.stateful)
		config.onCancel = w.drawReaction(config)
		if config.stateful {
			config.startup = w.drawStartup(config)
		}
		if w.warm && config.canLead() && w.roll(5) > 0 {
			config.warmUp = w.session / 2 * time.Duration(1+w.roll(4))
		}
	}
	w.subscribe(&config)
	return config
}

// subscribe chooses the topics and traits of a process that is not running.
func (w *randomRun) subscribe(config *processConfig) {
	config.topics, config.traits = runTopics[:1], member.Traits{}
	limited := func(p *runProcess) bool { return p.traits.MaxPartitions > 0 }
	switch {
	case w.topics && w.roll(3) == 0:
		config.topics = runTopics
	case w.traits && w.roll(2) == 0 && !slices.ContainsFunc(w.processes, limited): // the others can take the rest
		config.traits.MaxPartitions = 1
	}
}

// changeTopics makes a running process add the second topic, or remove it.
func (w *randomRun) changeTopics(p *runProcess) {
	topic := runTopics[1]
	lacksRetries := w.retries && !slices.Contains(p.configured, topic)
	if lacksRetries || p.traits.MaxPartitions > 0 { // it could be the only subscriber
		return
	}
	defer p.host.useClock()()
	changed := append(w.retryTopics(topic), topic)
	if slices.Contains(p.topics, topic) {
		w.t.Logf("%s removes the topics %v", p.host.Name, changed)
		p.client.PurgeTopicsFromConsuming(changed...)
		p.topics = runTopics[:1]
	} else {
		w.t.Logf("%s adds the topics %v", p.host.Name, changed)
		p.client.AddConsumeTopics(changed...)
		p.topics = runTopics
	}
	w.resubscribed++
}

// subscribed returns the topics that running processes subscribe to.
func (w *randomRun) subscribed() []string {
	if slices.ContainsFunc(w.processes, func(p *runProcess) bool { return len(p.topics) > 1 }) {
		return runTopics
	}
	return runTopics[:1]
}

// leader returns a process that leads, or nil.
func (w *randomRun) leader() *runProcess {
	if i := slices.IndexFunc(w.processes, func(p *runProcess) bool { return p.leading() }); i >= 0 {
		return w.processes[i]
	}
	return nil
}

// start starts a process on a new host.
func (w *randomRun) start(config processConfig) *runProcess {
	w.started++
	p := &runProcess{processConfig: config, configured: config.topics, host: w.c.Host(fmt.Sprint("p", w.started)), controls: newControls()}
	w.t.Logf("%s starts: %s", p.host.Name, config)
	w.health.started(p)
	if w.clocks {
		w.setClock(p.host)
	}
	defer p.host.useClock()()
	map[string]func(*runProcess){"Elect": w.elect, "Run": w.run, "Hooks": w.hook}[w.kind](p)
	p.useOwnClock()
	w.processes = append(w.processes, p)
	return p
}

func (c processConfig) String() string {
	if c.topics == nil {
		return fmt.Sprintf("priority %d, observer %t", c.priority, c.observer)
	}
	return fmt.Sprintf("instance %q, topics %v, MaxPartitions %d, KIP-848 %t, fallback %t, HandOver %t, RunPartitions %t, WarmUp %s, child goroutines %t, %+v, %+v, %+v",
		c.instance, c.topics, c.traits.MaxPartitions, c.kip848, c.fallback, c.handOver, c.stateful, c.warmUp, c.fansOut, c.tuning, c.startup, c.deferral)
}

// remove takes a process out of the run, and returns a function that shuts it down and waits for that.
func (w *randomRun) remove(p *runProcess) (shutDown func()) {
	w.processes, w.last = slices.DeleteFunc(w.processes, func(other *runProcess) bool { return other == p }), nil
	if p.stopping.Swap(true) {
		return func() {}
	}
	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		_ = p.close(ctx)
	}
}

// leave begins the graceful shutdown of a process.
func (w *randomRun) leave(p *runProcess) {
	w.t.Logf("%s leaves", p.host.Name)
	w.leaving.Go(w.remove(p))
}

// stop waits for the graceful shutdown of a process.
func (w *randomRun) stop(p *runProcess) {
	w.t.Logf("%s stops", p.host.Name)
	w.remove(p)()
}

// kill ends a process at once. Nothing that it sent arrives later, so its instance id can be reused.
func (w *randomRun) kill(p *runProcess) {
	w.count(p.host)
	p.host.Kill()
	w.leaving.Go(w.remove(p))
}

func (w *randomRun) elect(p *runProcess) {
	cfg := member.ElectionConfig{
		Priority: p.priority, Observer: p.observer, SessionTimeout: w.session, HeartbeatInterval: w.candidate,
		TakeoverDelay: w.takeoverDelay(),
		OnEvent:       func(e member.Event) { w.event(p, e) },
		Logger:        silent,
	}
	if w.stepsDown {
		w.addStepDown(p, &cfg)
	}
	e := p.host.Elect("e", cfg)
	p.leading, p.close = e.Leading, e.Close
	p.state = e.State
}

func (w *randomRun) options(p *runProcess) []kgo.Opt {
	options := []kgo.Opt{
		kgo.SessionTimeout(w.session), kgo.RebalanceTimeout(w.rebalance), kgo.FetchMaxWait(w.session / 2),
		kgo.DisableClientMetrics(), // only kfake would read them
	}
	if w.pace != paces["usual"] {
		options = append(options, kgo.HeartbeatInterval(w.classic))
	}
	if p.instance != "" {
		options = append(options, kgo.InstanceID(p.instance))
	}
	if p.rack != "" {
		options = append(options, kgo.Rack(p.rack), kgo.BalanceRacks())
	}
	if p.fallback {
		options = append(options, withoutKIP848())
	}
	return options
}

func (w *randomRun) hooksConfig(p *runProcess) member.HooksConfig {
	cfg := member.HooksConfig{Traits: p.traits, Logger: silent, OnEvent: func(e member.Event) { w.event(p, e) }}
	if p.canLead() {
		cfg.Hold.For = w.holdFor()
	}
	if w.data && p.canLead() {
		w.exchangeData(p, &cfg)
	}
	hooksNeedRacks := w.racks && w.kind == "Hooks" // they have no default assignor
	if w.traits {
		cfg.Protocols = []member.Protocol{{Assignor: assign.Balanced{RacksFirst: w.racks}}}
	} else if hooksNeedRacks {
		cfg.Protocols = []member.Protocol{{Assignor: assign.Balanced{ProtocolName: assign.CooperativeSticky().Name(), RacksFirst: true}}}
	}
	if w.prefers && p.canLead() {
		cfg.Protocols = w.preferProtocols()
	}
	return cfg
}

// addCallbacks sets the missing callbacks to ones that act like the defaults, so that they can scramble.
func (w *randomRun) addCallbacks(cfg *member.HooksConfig, autoBalance bool) {
	if cfg.Protocols == nil {
		sticky := assign.CooperativeSticky()
		if autoBalance || w.racks {
			sticky = assign.Balanced{ProtocolName: sticky.Name(), RacksFirst: w.racks}
		}
		if w.retries {
			cfg.Protocols = []member.Protocol{{Assignor: assign.Balanced{RacksFirst: w.racks}}}
		}
		cfg.Protocols = append(cfg.Protocols, member.Protocol{Assignor: sticky})
	}
	if cfg.OnPlan == nil {
		cfg.OnPlan = func(_ context.Context, round member.Rebalance) (assign.Plan, error) { return round.Proposed, nil }
	}
	if !autoBalance {
		cfg.Weights = func(context.Context, []assign.Topic) (map[string][]float64, error) { return nil, nil }
	}
}

func (w *randomRun) hook(p *runProcess) {
	cfg := w.hooksConfig(p)
	if w.scrambles {
		w.addCallbacks(&cfg, false)
	}
	k := p.host.Hook(cfg, append(w.options(p), kgo.ConsumeTopics(p.topics...))...)
	p.client, p.leading = k.Client, k.Leading
	p.state = k.State
	p.close = func(context.Context) error {
		k.Hooks.Close()
		k.Client.Close()
		return nil
	}
	p.owns = func(topic string, partition int32) bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return slices.ContainsFunc(p.assigned, func(a assign.TopicPartitions) bool {
			return a.Topic == topic && slices.Contains(a.Partitions, partition)
		})
	}
}

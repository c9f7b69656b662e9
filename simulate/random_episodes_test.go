//go:build seeded

package simulate

import (
	"slices"
	"time"
)

// restartStatic restarts a static member, in most cases within its session.
func (w *randomRun) restartStatic(p *runProcess) {
	config := p.processConfig
	w.terminate(p)
	w.sleepUpTo([]time.Duration{time.Second, w.session / 2, 3 * w.session / 2}[w.roll(3)])
	if w.roll(2) == 0 { // has no effect without "reconfigure"
		w.subscribe(&config)
	}
	w.start(config)
}

// reconfigure restarts a static member of a stable group with other topics or traits. No fault causes
// a rebalance meanwhile, which would hide that the restart caused none.
func (w *randomRun) reconfigure() {
	static := slices.DeleteFunc(slices.Clone(w.processes), func(p *runProcess) bool { return p.instance == "" })
	if len(static) == 0 {
		return
	}
	w.calm = true
	defer func() { w.calm = false }()
	w.checkLiveness()
	p := static[w.roll(len(static))]
	w.terminate(p)
	config := p.processConfig
	for config.String() == p.processConfig.String() {
		w.subscribe(&config)
	}
	w.start(config)
	w.checkLiveness()
}

// terminate ends a process by a crash or by a graceful shutdown.
func (w *randomRun) terminate(p *runProcess) {
	if w.roll(2) == 0 {
		w.stop(p)
	}
	w.kill(p)
}

// freezeCoordinator freezes the coordinator's broker. A later step thaws it.
func (w *randomRun) freezeCoordinator() {
	w.thawBroker()
	// As on a real cluster with the default broker.session.timeout.ms.
	failover, loading := 8*time.Second+time.Duration(w.roll(int(4*time.Second))), time.Duration(w.roll(int(time.Second)))
	w.health.clusterFault(failover + loading)
	w.count(nil)
	w.thaw = w.c.Freeze(w.c.Coordinator(), failover, loading)
	if w.roll(2) == 0 {
		w.checkLiveness()
	}
}

func (w *randomRun) thawBroker() {
	if w.thaw != nil {
		w.health.clusterFault(0) // a coordinator that was not fenced yet reloads
		w.thaw()
		w.thaw = nil
	}
}

// growTopic adds a partition to a topic. In half of the cases the leader notices before the other
// members do, and then leaves.
func (w *randomRun) growTopic() {
	const most = 12 // partitions; each costs processor time
	topic := w.subscribed()[w.roll(len(w.subscribed()))]
	partitions := int32(len(w.c.PartitionInfos(topic))) + 1
	if w.kind == "Elect" || partitions > most || time.Since(w.grown) < 30*w.session {
		return
	}
	early := w.roll(2) == 0
	if early {
		w.calm = true
		defer func() { w.calm = false }()
		w.checkLiveness()
	}
	w.t.Logf("topic %s grows to %d partitions", topic, partitions)
	w.c.SetPartitions(topic, partitions)
	w.grown = time.Now()
	if leader := w.leader(); early && leader != nil {
		leader.client.ForceMetadataRefresh()
		w.checkLiveness()
		w.leave(leader)
		w.checkLiveness()
	}
}

// spareLeader lets the group recover, and then calls step repeatedly while no fault hits the leader or
// the cluster. That lasts until the leader has been healthy for two rebalance timeouts.
func (w *randomRun) spareLeader(step func()) {
	w.checkLiveness()
	if w.spared = w.leader(); w.spared == nil {
		return
	}
	w.t.Logf("no fault hits %s or the cluster from now on", w.spared.host.Name)
	for end := time.Now().Add(w.health.quiet + 2*w.rebalance); time.Now().Before(end) && !w.t.Failed(); {
		step()
	}
	w.spared = nil
}

// follower returns a process that is not spared.
func (w *randomRun) follower() *runProcess {
	others := slices.DeleteFunc(slices.Clone(w.processes), func(p *runProcess) bool { return p == w.spared })
	return others[w.roll(len(others))]
}

// harmless changes a configuration so that its process has no right to end the spared leader's term.
func (w *randomRun) harmless(config processConfig) processConfig {
	config.priority, config.kip848 = min(config.priority, w.spared.priority), false
	return config
}

// disturbFollowers aims all faults at processes other than the leader.
func (w *randomRun) disturbFollowers() {
	w.spareLeader(func() {
		if len(w.processes) < 3 {
			w.start(w.harmless(w.newConfig()))
		} else {
			w.disturb(w.follower())
		}
		w.sleepUpTo(w.session)
	})
}

// crashLoop kills and restarts a process other than the leader, several times per session.
func (w *randomRun) crashLoop() {
	var p *runProcess
	lifetime := w.session/5 + time.Duration(w.roll(int(w.session/2)))
	w.spareLeader(func() {
		if p == nil {
			// If possible the process that counts an election's votes, so that Kafka has to choose another.
			w.mu.Lock()
			p = w.elected
			w.mu.Unlock()
			if p == w.spared || !slices.Contains(w.processes, p) {
				p = w.follower()
			}
		}
		w.kill(p)
		p = w.start(w.harmless(p.processConfig))
		time.Sleep(lifetime)
	})
}

package playground

import (
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/inspect/predict"
)

func (e *Engine) changeBroker(a Action) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	was, ok := e.conditions[a.Broker]
	switch {
	case !ok:
		return invalidAction("there is no broker %d", a.Broker)
	case (a.Do == Revive) == (was == Up):
		return invalidAction("broker %d is %s", a.Broker, was)
	case a.Do == Revive:
		e.restartBrokerLocked(a.Broker)
	case a.Do == Kill:
		e.failBrokerLocked(a.Broker, Killed)
	default:
		e.failBrokerLocked(a.Broker, CutOff)
	}
	return nil
}

func (e *Engine) failBrokerLocked(id int32, condition Condition) {
	e.conditions[id] = condition
	e.emulated.Stop(id)
	up := 0
	for i := range e.cluster.Voters {
		voter := &e.cluster.Voters[i]
		if voter.ID == id {
			voter.Down = true // it stops voting immediately
		}
		if !voter.Down {
			up++
		}
	}
	text := fmt.Sprintf("Broker %d is %s.", id, condition)
	if up > len(e.cluster.Voters)/2 {
		text += " The failure is detected when its session times out."
	}
	e.emitLocked(AboutAction, text)
	e.after(brokerSession, func() {
		if e.conditions[id] != Up {
			e.applyLocked(predict.Crash(id))
		}
	})
}

func (e *Engine) restartBrokerLocked(id int32) {
	if serves(e.cluster, id) { // a broker cannot register until its previous session has ended
		e.applyLocked(predict.Crash(id))
	}
	text := fmt.Sprintf("Broker %d restarts.", id)
	if e.conditions[id] == CutOff {
		text = fmt.Sprintf("Broker %d is reconnected and restarts.", id)
	}
	e.conditions[id] = Up
	e.emitLocked(AboutAction, text)
	e.applyLocked(predict.Return(id))
	if !serves(e.cluster, id) {
		e.emitLocked(AboutController, fmt.Sprintf("Broker %d serves no clients yet, because there is no controller to register with.", id))
	}
}

// serves reports whether a broker is registered, and has not been noticed to fail since.
func serves(c predict.Cluster, id int32) bool {
	return slices.ContainsFunc(c.Brokers, func(b predict.Broker) bool { return b.ID == id && !b.Down && !b.Stale && !b.Fenced })
}

// servingLeader returns a partition's leader, or nil. Without a controller, the metadata keeps naming
// a leader that has failed.
func servingLeader(c predict.Cluster, p predict.Partition) *int32 {
	if !serves(c, p.Leader) {
		return nil
	}
	return &p.Leader
}

func (e *Engine) conditionLocked(broker int32) Condition {
	if e.conditions[broker] == Up && !serves(e.cluster, broker) {
		return Starting
	}
	return e.conditions[broker]
}

// acceptsWrites reports whether a write with acks=all would succeed, which needs every in-sync replica.
func (e *Engine) acceptsWrites(partition int32) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	isr := e.partitionLocked(e.topic, partition).ISR
	return len(isr) > 0 && !slices.ContainsFunc(isr, func(id int32) bool { return e.conditionLocked(id) != Up })
}

//go:build seeded

package simulate

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// dataPrefix starts the JoinData of a process. A static replacement inherits its predecessor's Plan.Data.
func (p *runProcess) dataPrefix() []byte { return []byte(cmp.Or(p.instance, p.host.Name) + " ") }

// exchangeData makes a process send other data with each JoinGroup, and return each member's data as the leader.
func (w *randomRun) exchangeData(p *runProcess, cfg *member.HooksConfig) {
	joins := 0
	cfg.JoinData = func() []byte {
		joins++
		return fmt.Append(p.dataPrefix(), joins)
	}
	if w.mixed { // Plan.Data would prevent conversions
		return
	}
	cfg.OnPlan = func(_ context.Context, round member.Rebalance) (assign.Plan, error) {
		round.Proposed.Data = map[string][]byte{}
		for _, m := range round.Problem.Members {
			if len(m.Data) > 0 {
				round.Proposed.Data[m.ID] = m.Data
			} else if !strings.HasPrefix(m.ID, plainHost) {
				w.t.Errorf("OnPlan of %s got no data from %s, want its JoinData", p.host.Name, m.ID)
			}
		}
		return round.Proposed, nil
	}
}

// checkData requires that each process of an idle group got its own data back with its last assignment.
func (w *randomRun) checkData() {
	if !w.data || w.mixed || w.plainLeads() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.processes {
		if !bytes.HasPrefix(p.data, p.dataPrefix()) {
			w.t.Errorf("the last assignment of %s has the data %q, want it to start with %q", p.host.Name, p.data, p.dataPrefix())
		}
	}
}

const (
	plainHost  = "plain" // the name prefix
	plainTopic = "v"
)

// A plainClient is a kgo client with member.Balancer. It has no lease, so it could not pass the checks of
// ownership, and subscribes to a topic of its own. Once elected, it assigns the partitions of all processes.
type plainClient struct {
	host   *Host
	client *kgo.Client
}

// stepPlain starts the plain client, or else makes it leave or crash, or injects a fault.
func (w *randomRun) stepPlain() {
	plain := w.plainClient
	if plain == nil {
		assignor := assign.CooperativeSticky()
		if w.traits || w.retries {
			assignor = assign.Balanced{}
		}
		w.started++
		h := w.c.Host(fmt.Sprint(plainHost, w.started))
		w.t.Logf("%s starts", h.Name)
		w.plainClient = &plainClient{h, h.Client(append(w.options(new(runProcess)),
			kgo.ConsumerGroup("g"), kgo.ConsumeTopics(plainTopic), kgo.DisableAutoCommit(), kgo.Balancers(member.Balancer(w.c.scramblingAssignor(assignor))))...)}
		w.t.Cleanup(w.plainClient.client.Close)
		return
	}
	switch w.roll(6) {
	case 0:
		w.count(plain.host)
		plain.host.Kill()
		fallthrough
	case 1:
		w.t.Logf("%s leaves", plain.host.Name)
		w.plainClient = nil
		w.leaving.Go(plain.client.Close)
	default:
		w.fault(plain.host)
	}
}

// plainLeads reports whether the coordinator last elected the plain client, which has no terms.
func (w *randomRun) plainLeads() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.plainClient != nil && strings.HasPrefix(w.leaderID, w.plainClient.host.Name+"-")
}

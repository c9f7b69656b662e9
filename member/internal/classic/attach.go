package classic

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/shutdown"
)

// ErrAttached means that a Group already has a client.
var ErrAttached = errors.New("the hooks are attached to another client: create separate Hooks for each client")

// An attachment says how a Group got its client. It changes from unattached to either other state, and from
// provisional to either other state.
type attachment int

const (
	unattached  attachment = iota // the client is nil, and a rebalance starts the reminder
	provisional                   // the reminder has attached the client that joined; Attach may still name another
	attached                      // Attach has named the client, which no longer changes
)

// Attach gives g its client, and starts the term and the rebalance that were waiting for it.
func (g *Group) Attach(client *kgo.Client) error {
	if current, _ := g.attached(); current != client {
		g.detach(current)
	}
	return g.attach(client, attached)
}

// IsAttached reports whether Attach has succeeded.
func (g *Group) IsAttached() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.attachment == attached
}

func (g *Group) attach(client *kgo.Client, how attachment) error {
	s := kgox.SettingsOf(client)
	g.mu.Lock()
	if g.attachment != unattached && g.client != client {
		g.mu.Unlock()
		return ErrAttached
	}
	if g.attachment != attached { // the reminder may fire just after Attach
		g.attachment = how
	}
	if g.channel.Load().Client() != client { // another client was created with Opts first
		g.channel.Store(channel.For(client, s))
	}
	g.client, g.settings = client, s
	g.events.Attach(s, client.GroupMetadata)
	g.stopReminderLocked()
	pending := g.terms.pending
	rebalance := g.trigger.atAttach
	g.terms.pending = nil
	g.trigger.atAttach = false
	if g.membership.joined {
		g.joinedLocked()
	}
	if pending != nil {
		g.installLocked(pending)
	}
	g.mu.Unlock()

	if pending != nil {
		if id, _ := client.GroupMetadata(); id != pending.Info().Member {
			g.end(pending, lease.ErrLost) // the client has rejoined meanwhile
		}
		g.runTerm(pending)
	}
	if rebalance {
		client.ForceRebalance()
	}
	return nil
}

// attached returns the client, or nil before Attach, and its settings.
func (g *Group) attached() (*kgo.Client, kgox.Settings) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.client, g.settings
}

// attachGrace is how long after a rebalance the Group waits for Attach. It cannot attach a client when kgo creates
// it, because that may be an admin client, or one that a startup loop is about to discard.
const attachGrace = 3 * time.Second

// expectAttachLocked schedules attachConsumer.
func (g *Group) expectAttachLocked() {
	if g.attachment != unattached || g.attachReminder != nil || g.ctx.Err() != nil {
		return
	}
	g.attachReminder = time.AfterFunc(attachGrace, func() {
		if err := g.attachConsumer(); err != nil {
			err = fmt.Errorf("Hooks.Attach was not called, so Lead does not run and this member cannot trigger rebalances: %w", err)
			g.events.Emit(events.Event{Kind: events.Unattached, Err: err})
		}
	})
}

// attachConsumer attaches the client that has joined the group, if the program has not.
func (g *Group) attachConsumer() error {
	g.mu.Lock()
	isNeeded := g.attachment == unattached && g.ctx.Err() == nil && g.events.Phase() != events.StateClosed
	consumer := g.sharing.onlyConsumer()
	g.mu.Unlock()
	if !isNeeded {
		return nil
	}
	if consumer == nil {
		return errors.New("call it as soon as kgo.NewClient returns, or use Hooks.NewClient")
	}
	if g.cfg.CheckClient != nil {
		if err := g.cfg.CheckClient(consumer); err != nil {
			return err
		}
	}
	_ = g.attach(consumer, provisional) // it fails only if the program has just attached a client
	return nil
}

// detach undoes attachConsumer, because the program may yet attach another client.
func (g *Group) detach(client *kgo.Client) {
	g.mu.Lock()
	isProvisional := g.attachment == provisional && g.client == client
	if isProvisional {
		g.client = nil
		g.attachment = unattached
		g.attachReminder = nil
		g.trigger.cancel()
	}
	g.mu.Unlock()
	if isProvisional {
		g.forgetMembership()
		g.endTerm(shutdown.ErrLeft)
	}
}

func (g *Group) stopReminderLocked() {
	if g.attachReminder != nil {
		g.attachReminder.Stop()
	}
}

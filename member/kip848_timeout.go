package member

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// In KIP-848 the brokers set the session timeout, and the client's never reaches them.

const (
	// assumedSession is the default of group.consumer.session.timeout.ms, and of its minimum.
	assumedSession = 45 * time.Second
	// sessionLook is how often the session timeout is read. It can be altered while members run, and
	// applies from the next heartbeat.
	sessionLook = 30 * time.Second
)

// brokerTiming is what a session knows of the brokers' KIP-848 settings.
type brokerTiming struct {
	known      bool          // the session timeout was read at least once
	unreadable bool          // reading it has failed
	interval   time.Duration // from the last heartbeat response
	warned     bool
}

// timeoutBoundsLocked returns the lowest and the highest session timeout to assume. They differ only
// until the brokers' has been read. A lease must use the lowest.
func (s *session) timeoutBoundsLocked() (lowest, highest time.Duration) {
	client := s.m.settings.session
	switch {
	case !s.m.speaksKIP848.Load():
		return client, client
	case s.broker.known:
		return s.settings.session, s.settings.session
	}
	return min(client, assumedSession), max(client, assumedSession)
}

// followSession keeps reading the brokers' session timeout while the member uses KIP-848.
func (s *session) followSession(ctx context.Context) {
	look := time.NewTicker(sessionLook)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.hosted:
		case <-look.C:
		}
		restarting(ctx, "DescribeConfigs", func() error { return s.askSession(ctx) }, func(err error, wait time.Duration) {
			s.mu.Lock()
			s.broker.unreadable = true
			session, _ := s.timeoutBoundsLocked()
			s.mu.Unlock()
			s.m.cfg.Logger.Warn("cannot read the group's session timeout from the brokers; using the last known value", "group", s.m.cfg.Group, "session", session, "again in", wait, "err", err)
			s.warnOfShortTimeout()
		})
	}
}

// askSession reads the session timeout once, if it is the brokers'.
func (s *session) askSession(ctx context.Context) error {
	if !s.m.speaksKIP848.Load() {
		return nil
	}
	call, cancel := context.WithTimeout(ctx, s.m.settings.session)
	defer cancel()
	session, err := brokerSession(call, s.m.client, s.m.cfg.Group)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.m.speaksKIP848.Load() {
		return nil // the coordinator refused KIP-848 meanwhile
	}
	s.settings.session, s.broker.known = session, true
	if l := s.lease; l != nil {
		l.mu.Lock()
		l.session, l.margin = session, min(session, l.rebalance)/10
		l.mu.Unlock()
	}
	return nil
}

func (s *session) setBrokerInterval(interval time.Duration) {
	s.mu.Lock()
	s.broker.interval = interval
	s.mu.Unlock()
	s.warnOfShortTimeout()
}

// warnOfShortTimeout warns once if the assumed session timeout leaves little room for late heartbeats.
func (s *session) warnOfShortTimeout() {
	s.mu.Lock()
	timing := s.broker
	var session time.Duration
	due := timing.unreadable && !timing.known && !timing.warned
	if due {
		session, _ = s.timeoutBoundsLocked()
		due = session < 3*timing.interval
		s.broker.warned = due
	}
	s.mu.Unlock()
	if due {
		s.m.cfg.Logger.Warn("the assumed session timeout is below three heartbeat intervals, so a late heartbeat can cancel handlers; allow DESCRIBE_CONFIGS on the group, or raise kgo.SessionTimeout to 45s",
			"group", s.m.cfg.Group, "session", session, "interval", timing.interval)
	}
}

// brokerSession returns the session timeout that the brokers set for the group.
func brokerSession(ctx context.Context, client *kgo.Client, group string) (time.Duration, error) {
	const name = "consumer.session.timeout.ms"
	req := kmsg.NewPtrDescribeConfigsRequest()
	resource := kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeGroupConfig, group
	resource.ConfigNames = []string{name}
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return 0, err
	}
	for _, r := range resp.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return 0, err
		}
		for _, c := range r.Configs {
			if c.Name != name || c.Value == nil {
				continue
			}
			if d, err := time.ParseDuration(*c.Value + "ms"); err == nil && d > 0 {
				return d, nil
			}
		}
	}
	return 0, fmt.Errorf("the brokers did not return %s of group %q", name, group)
}

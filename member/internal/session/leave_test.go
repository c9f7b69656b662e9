package session

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestLeaveOfAStaticMemberDoesNotWaitForARebalance(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		link := g.NewLink(t)
		crashing, m := g.join(kgo.Dialer(link.Dial)), g.join(kgo.InstanceID("i"))
		defer crashing.client.Close()
		link.Close()
		g.start(Config{}) // begins a rebalance that waits for the crashed member
		pass(2 * interval)
		began := time.Now()
		joining := m.Leave(timeout, false, func() {})
		if took := time.Since(began); !joining || took > interval {
			t.Errorf("Leave returned %t after %s, want true within %s", joining, took, interval)
		}
	})
}

func TestLeaveIsRepeatedIfKgosRequestFails(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		m := g.join()
		g.fail(kerr.UnknownServerError, 1, kmsg.LeaveGroup)
		m.Leave(timeout, false, func() {})
		if got := len(g.GroupInfo("g").Members); got != 0 {
			t.Errorf("got %d members, want 0", got)
		}
	})
}

func TestLeaveIsLoggedIfBothRequestsFail(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		m := g.join()
		g.fail(kerr.UnknownServerError, -1, kmsg.LeaveGroup)
		m.Leave(timeout, false, func() {})
		if log := m.observed().log; !strings.Contains(log, "could not leave the group") {
			t.Errorf("got the log %q, want a warning about the failed leave", log)
		}
	})
}

func TestLeaveWithoutContactDoesNotDelayClosingTheClient(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		m := g.join()
		g.Hang(0)
		pass(timeout)
		began := time.Now()
		m.Leave(time.Hour, false, func() {})
		failed := strings.Contains(m.observed().log, "could not leave the group")
		if took := time.Since(began); !failed || took >= time.Hour {
			t.Fatalf("got failed %t after %s, want a failure before the timeout", failed, took)
		}
		began = time.Now()
		m.client.Close()
		if took := time.Since(began); took > 2*interval {
			t.Errorf("closing the client took %s, want at most %s", took, 2*interval)
		}
	})
}

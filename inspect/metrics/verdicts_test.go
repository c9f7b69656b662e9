package metrics

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/watch"
)

func TestTheVerdictIsTheCauseOfMostRebalances(t *testing.T) {
	verdict := func(cause explain.Cause, prolongs int) explain.Verdict {
		return explain.Verdict{Cause: cause, Prolongs: prolongs}
	}
	account := func(cause explain.Cause, rebalances int) explain.Account {
		return explain.Account{Cause: cause, Rebalances: rebalances}
	}
	for _, test := range []struct {
		name string
		of   explain.Diagnosis
		want explain.Cause
	}{
		{"no rebalance", explain.Diagnosis{Verdicts: []explain.Verdict{verdict(explain.Fine, 0)}}, explain.Fine},
		{"a crash within a deployment", explain.Diagnosis{
			Verdicts: []explain.Verdict{verdict(explain.SessionExpired, 0), verdict(explain.RollingRestart, 0)},
			Accounts: []explain.Account{account(explain.SessionExpired, 1), account(explain.RollingRestart, 9)},
		}, explain.RollingRestart},
		{"a deployment of slow members", explain.Diagnosis{
			Verdicts: []explain.Verdict{verdict(explain.SlowToRejoin, 9), verdict(explain.RollingRestart, 0)},
			Accounts: []explain.Account{account(explain.RollingRestart, 9)},
		}, explain.RollingRestart},
		{"ordinary rebalances that take long", explain.Diagnosis{
			Verdicts: []explain.Verdict{verdict(explain.SlowToRejoin, 6)},
			Accounts: []explain.Account{account(explain.Fine, 9)},
		}, explain.SlowToRejoin},
		{"one of them took long", explain.Diagnosis{
			Verdicts: []explain.Verdict{verdict(explain.SlowToRejoin, 1)},
			Accounts: []explain.Account{account(explain.Fine, 9)},
		}, explain.Fine},
	} {
		if got := mainCause(test.of); got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}

func TestSessionTimeoutCountsOnce(t *testing.T) {
	e := New(nil, Options{})
	began := time.Now()
	removed := func(minutes int) explain.ClientEvent {
		at := began.Add(time.Duration(minutes) * time.Minute)
		return explain.ClientEvent{Kind: explain.ClientSilent, Span: explain.Span{From: at.Add(-10 * time.Second), To: at}}
	}
	diagnose := func(events ...explain.ClientEvent) int {
		e.applyDiagnosis("orders", 1, began, explain.Diagnosis{
			Sources: []explain.Source{explain.SourceLog}, Verdicts: []explain.Verdict{{Cause: explain.LeavesRepeatedly}},
			Timeline: &explain.Timeline{Clients: []explain.Client{{MemberRef: watch.MemberRef{ClientID: "web"}, Events: events}}},
		}, nil)
		return e.groups["orders"].timedOut
	}
	e.group("orders")
	if got := diagnose(removed(1), explain.ClientEvent{Kind: explain.ClientLeft}); got != 1 {
		t.Errorf("after the first timeout: got %d, want 1", got)
	}
	if got := diagnose(removed(1), removed(2)); got != 2 {
		t.Errorf("after the second timeout: got %d, want 2", got)
	}
	if got := diagnose(removed(2)); got != 2 {
		t.Errorf("after the first timeout left the window: got %d, want 2", got)
	}
}

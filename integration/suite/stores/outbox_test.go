package stores

import (
	"net/netip"
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// TestOutboxExample takes examples/outbox through the life of a deployment. Nobody repairs its tables.
func TestOutboxExample(t *testing.T) {
	t.Parallel()
	l := newLab(t, outboxExample, ".")
	for _, test := range []struct {
		name string
		inCI bool
		run  func(*outbox)
	}{
		{"faults under Lead", false, surviveFaults},
		{"faults under Elect", false, func(o *outbox) {
			o.elects = true
			surviveFaults(o)
		}},
		{"failover", true, failOver},
		{"deleted group", true, whileStopped(deleteGroup)},
		{"expired group", false, whileStopped(awaitExpiry)},
		{"renamed group", false, whileStopped(func(o *outbox) { o.group += "-renamed" })},
		{"recreated input topic", false, whileStopped(recreateInput)},
		{"moved to another cluster", false, moveCluster},
		{"rebuilt cluster", false, rebuildCluster},
		{"canary with Elect rolled back", false, rollBackCanary},
		{"unconfirmed claim", false, leaveClaimUnconfirmed},
		{"late delete", false, delayDelete},
		{"timeouts", false, timeOut},
		{"backlog above the topic's limit", true, drainBacklog(256<<10, 600, 4000)},
		{"backlog on a topic for tiny records", false, drainBacklog(2000, 100, 1500)},
		{"backlog of rows above kgo's limit", false, drainBacklog(4<<20, 5, 3<<20)},
		{"a lone row above kgo's limit", false, drainLoneRow},
		{"large batch times out", false, timeOutLargeBatch},
		{"batches recover their size", false, recoverBatchSize},
		{"oversized row", true, nameOversizedRow},
		{"failures between batches", false, failBetweenBatches},
		{"failing deletes", false, failEachDelete},
		{"deletes without effect", true, protectRows("true")},
		{"deletes that skip a row", false, protectRows("old.id % 2 = 0")},
		{"deletes after a cleanup job", false, cleanUpFirst},
		{"failures for 7 s", false, outlastRestart},
		{"leader without a database", false, loseOnlyTheDatabase},
	} {
		t.Run(test.name, func(t *testing.T) {
			if !test.inCI {
				cluster.Full(t)
			}
			t.Parallel()
			o := newOutbox(t, l)
			test.run(o)
			o.verify()
		})
	}
}

// startCommitted starts the only relay, and waits until its group has stored the token.
func startCommitted(o *outbox) claim {
	current := o.awaitRelaying(o.start())
	await(o.t, "the group has an offset", func() bool { return harness.CommittedSum(o.t, o.kafka, o.group) > 0 })
	return current
}

// wantHigherToken checks that the event would not even have locked out a job that only compares tokens.
func wantHigherToken(t *testing.T, before, after claim) {
	t.Helper()
	if after.token <= before.token || after.number <= before.number {
		t.Errorf("got token %d and claim %d after %d and %d, want both higher", after.token, after.number, before.token, before.number)
	}
}

func whileStopped(event func(*outbox)) func(*outbox) {
	return func(o *outbox) {
		before := startCommitted(o)
		terminate(o.t, before.by.child)
		event(o)
		wantHigherToken(o.t, before, o.awaitRelaying(o.start()))
	}
}

func deleteGroup(o *outbox) {
	await(o.t, "the group is deleted", func() bool {
		_, _ = o.admin.DeleteGroup(o.t.Context(), o.group) // fails until the group is empty
		return isGroupGone(o)
	})
}

func awaitExpiry(o *outbox) {
	await(o.t, "the group has expired", func() bool { return isGroupGone(o) })
}

func isGroupGone(o *outbox) bool {
	groups, err := o.admin.ListGroups(o.t.Context())
	_, exists := groups[o.group]
	return err == nil && !exists
}

func recreateInput(o *outbox) {
	if _, err := o.admin.DeleteTopic(o.t.Context(), o.input); err != nil {
		o.t.Fatal(err)
	}
	awaitExpiry(o) // the group has lost its offsets
	o.createTopic(o.input, nil)
}

func moveCluster(o *outbox) {
	before := startCommitted(o)
	oldCluster := o.kafka
	o.use(startBroker(o.t))
	moved := o.start()
	awaitTurns(o, moved, before.by)
	terminate(o.t, before.by.child)
	wantHigherToken(o.t, before, o.awaitRelaying(moved))
	o.collect(oldCluster)
}

// rebuildCluster replaces the cluster under a running relay.
func rebuildCluster(o *outbox) {
	o.use(startBroker(o.t))
	before := startCommitted(o)
	o.drain()
	o.collect(o.kafka)
	port := netip.MustParseAddrPort(o.kafka.Seeds()[0]).Port()
	if err := o.kafka.Close(); err != nil {
		o.t.Fatal(err)
	}
	o.startWriting()
	o.use(startBroker(o.t, cluster.WithFirstPort(int(port))))
	await(o.t, "the relay has a term on the new cluster", func() bool { return o.awaitRelaying(before.by).token > before.token })
}

func rollBackCanary(o *outbox) {
	old := o.start()
	o.awaitRelaying(old)
	o.elects = true
	canary := o.start()
	before := o.awaitRelaying(canary)
	awaitTurns(o, old, canary)
	terminate(o.t, canary.child)
	after := o.awaitRelaying(old) // in its earlier term, so a job that only compares tokens would be locked out
	if after.token >= before.token || after.number <= before.number {
		o.t.Errorf("got token %d and claim %d after %d and %d, want a lower token and a higher claim", after.token, after.number, before.token, before.number)
	}
}

// awaitTurns waits for the leaders of different groups to take the job from each other.
func awaitTurns(o *outbox, leaders ...*relay) {
	for _, leader := range leaders {
		o.awaitRelaying(leader)
	}
}

// Package aged tests the inspector, groupctl and members on a cluster with a history: compacted logs, transactions,
// several leader epochs and the commits of other clients. It compares their answers with a ledger of what was written.
package aged

import (
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

func TestAgedNode(t *testing.T) { checkAged(t, 1, currentSarama) }

// Only replication hides a partition's newest record behind its high watermark.
func TestAgedCluster(t *testing.T) {
	cluster.Full(t)
	checkAged(t, 3, currentSarama, gokasSarama)
}

func checkAged(t *testing.T, nodes int, saramas ...saramaVersion) {
	a := newAged(t, nodes)
	migrations := a.startMigrations(t, saramas)
	a.age(t, func() { awaitOutdatedEpochs(t, migrations) })
	t.Run("a takeover from sarama", func(t *testing.T) { finishMigrations(t, migrations) })
	t.Run("the elections", a.checkElections)
	t.Run("groups", a.checkGroups)
	t.Run("lag", a.checkLag)
	t.Run("waits", a.checkWaits)
	t.Run("the exporter", a.checkExporter)
	t.Run("dumps", a.checkDumps)
	t.Run("explanations", a.checkExplanations)
	t.Run("plans", a.checkPlans)
	t.Run("dead letters", a.checkDeadLetters)
	t.Run("resets", a.checkResets)

	// These change the cluster.
	t.Run("an idle takeover", a.checkIdleTakeover)
	t.Run("resets under traffic", a.checkResetsUnderTraffic)
	t.Run("timed starts", a.checkTimedStarts)
	t.Run("the first crash", a.checkFirstCrash)
	t.Run("load during compaction", a.checkLoad)
}

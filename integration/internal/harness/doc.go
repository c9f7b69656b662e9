// Package harness holds the support that the smoke test, the suite and the soak tests share: topics, groups,
// members, watches and groupctl on a [cluster.Cluster], waits with a deadline, and a ledger that checks
// leadership and ownership across processes.
//
// A function that takes a *testing.T fails the test on an error, and releases what it created when
// the test ends. Only [RunOnOwnCluster] starts a cluster.
package harness

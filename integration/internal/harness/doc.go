// Package harness holds the test support that the suite, the soak tests and the benchmarks share:
// topics, groups and clients on a [cluster.Cluster], waits with a deadline, and a ledger that checks
// leadership and ownership across processes.
//
// A function that takes a *testing.T fails the test on an error, and releases what it created when
// the test ends. Nothing here starts a cluster.
package harness

// Package looking polls a cluster for inspect's Watch and Explain. [Looks] yields snapshots for a
// watch.Differ, and a [Recorder] collects observations of one group for package explain. It limits
// its request rate, and leaves the interpretation of the data to those packages.
package looking

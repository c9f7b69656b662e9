// Package poll polls a cluster for inspect's Watch and Explain. [Updates] yields snapshots for a
// watch.Differ, and a [Recorder] collects observations of one group for package explain. It limits
// its request rate, and leaves the interpretation of the data to those packages.
package poll

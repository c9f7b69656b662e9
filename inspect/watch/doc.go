// Package watch turns successive polls of a cluster into events that say what changed and, where
// possible, why.
//
// It does no I/O and reads no clock. You pass poll results to a [Differ], which returns the events.
// Each result is called a look, as in [GroupsLook], and covers one part of the cluster: partitions,
// the controller, groups or offsets. Package inspect does the polling, but you can feed a Differ
// from another source.
//
// # Limits of polling
//
// A poll shows a state, not the transitions that led to it. An event therefore has two times:
// [Event.After], when the old state was last observed, and [Event.At], when the new state was first
// observed. Several changes can happen between two polls. If a counter such as a leader epoch or a
// group generation reveals that, the change's Unseen field gives the number of missed changes.
//
// An event names a cause only if the observations rule out all others, and its Evidence field lists
// those observations. Otherwise the cause is [CauseUnknown], and Evidence says what is missing.
//
// No change is reported twice. A result that is older than the known state, such as metadata from a
// lagging broker, is ignored. So each cluster needs its own Differ.
package watch

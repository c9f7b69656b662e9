// Package callstate holds the state of a handler call that the handler reaches through its context.
// Package member and package membertest both call handlers, and share it.
//
//   - User code never gets a record that the member still reads; see [Lend] and [Snapshot].
//   - A record counts as handled before the handler returns only if the handler said so with Progress,
//     or is member.Each itself. Inside a wrapper, the progress of Each depends on what the wrapper
//     returns; see [Call.Finished].
package callstate

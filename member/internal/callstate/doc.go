// Package callstate holds the state of a handler call that the handler reaches through its context.
// Package member and package membertest both call handlers, and share it.
//
//   - User code never gets a record that the member still reads; see [Lend] and [Snapshot]. They share their bytes,
//     which [Checksums] guard.
//   - A record is marked if the handler said so with Progress, or is member.Each itself. If the handler fails or
//     may have stopped early, only marked records count; see [Call.Finished] and [Call.DistrustsNil].
package callstate

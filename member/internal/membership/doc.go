// Package membership holds a client's actual protocol, its identity and its phase as one value.
//
// A [Tracker] owns that value. A session.Session reports the group requests that it sees on the wire, and a
// classic.Group reports the results of its probes. All other code reads a [State], never the configured
// protocol: a KIP-848 member can fall back to the classic protocol, and a classic group can be converted.
//
//	Settled ──JoinGroup request──► Joining ──SyncGroup response──► Revoking ──kgo assigns──► Settled
//
// Hooks on the user's own client have no session, so only their State.Protocol is tracked.
// The package does no I/O. Its lock is taken last.
package membership

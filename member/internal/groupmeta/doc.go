// Package groupmeta encodes and decodes what the members of a classic group send
// each other: subscriptions in JoinGroup, and assignments in SyncGroup.
//
// Input comes from other processes, of any client and version, and is untrusted.
// Decoding is bounded, and never panics. User data that cannot be decoded reads as
// empty. The latest release must be able to read everything that is encoded here.
//
// The package does no I/O.
package groupmeta

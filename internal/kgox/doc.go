// Package kgox contains the code that depends on undocumented behavior of
// franz-go's kgo package.
//
// Each behavior that this module relies on has a contract test here, named
// TestKgo…, so that a kgo upgrade fails a test instead of changing behavior
// silently. That includes the order and timing of kgo's callbacks and fetches,
// which packages classic and consume observe through documented calls.
//
// Users choose the version of franz-go, so [Check] also tests at run time what would
// otherwise lose records without an error.
//
// The package provides:
//
//   - Options: the name and value of a kgo.Opt, a client's group [Settings], and
//     the parts of a kgo.Offset.
//   - [Leader.List], which lists offsets and verifies lookups by time.
//   - Dialers that make kgo retry refused and closed connections.
//   - [IsConnectFailure], which recognizes the errors of dials and logins.
//   - [Connections], which closes a client's connections to a broker that hangs.
//   - [Observe], which decodes a client's group requests and their responses on
//     the wire, because kgo's hooks do not expose them. It can also rewrite them: it
//     changes the requested server assignor, and empties a user's commit.
//
// It keeps no group state, and imports only topicpart from this module.
package kgox

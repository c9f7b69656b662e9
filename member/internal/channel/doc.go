// Package channel sends a member's own requests, on connections that kgo's group and fetch logic do not use.
//
// A broker serves the requests of a connection one at a time. On kgo's connections, our requests would
// delay its heartbeats and each other, and a request that timed out would stay in the queue. A [Channel]
// has one connection per broker, which it opens on demand. Heartbeats keep the coordinator's open, so a commit
// needs no new login. It guarantees that:
//
//   - A connection has one request in flight. A request whose context is canceled while it is queued is
//     never sent.
//   - A broker gets [Normal] requests one at a time and in order.
//   - [Urgent] requests go first. Once they have waited for a tenth of a session timeout, or one takes that
//     long while others wait, a second connection is opened. It stays until no request has taken so long for
//     a session timeout.
//   - A request without a response in a time that derives from the session timeout closes its connection.
//     A caller that stops waiting does not, so a slow broker causes no reconnects.
//   - Failures back off, and idle connections close after kgo.ConnIdleTimeout. If a new connection is refused
//     or times out, as at a connection limit, kgo's idle connections to seed brokers close at once.
//   - A connection that leads to the wrong broker is closed. If a broker keeps rejecting requests and cannot
//     confirm its identity, the connection is closed only after its replacement has logged in.
//   - The connections follow the client to another cluster. Until it moves, that cluster's metadata is ignored.
//
// The connections use the client's dialer, TLS, SASL, client ID, logger and broker hooks.
//
// A Channel also watches kgo's group requests. It moves kgo off a coordinator that hangs and has been
// replaced, and makes kgo repeat an overdue group request on a new connection.
//
// All methods are safe for concurrent use. The goroutines end when the client is closed.
//
// # Connections of a member
//
// For about a minute after it starts or rebalances, a member can hold five connections to one broker, where kgo
// holds four. It briefly opens one more before it cancels a waiting fetch by reconnecting, to check that the
// broker accepts it.
//
// When a slow heartbeat causes a second connection, the requests behind it wait for that connection.
package channel

// Package rpc builds the requests of package inspect and routes them: to any broker ([Any]), to a
// given broker ([One]), to group coordinators ([Coordinators]) or to all brokers. It owns the
// retries, time budgets and rate limits. Functions return partial results together with their
// errors, and leave the interpretation to callers.
package rpc

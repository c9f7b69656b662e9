// Package warmup tracks the partitions that a member prepares before it takes them over.
//
// The leader names them in each assignment, grouped by their current owner. Those
// that first appear together form a batch, which is ready when all of them are
// prepared, or when the timeout has expired and none is failing. The [Tracker] then
// triggers a rebalance, in which it reports the batch as ready. A later assignment
// delays that for a moment, so that the partitions it has moved start first, but never
// extends the timeout.
//
// All methods are safe for concurrent use. Callbacks run without the lock held.
package warmup

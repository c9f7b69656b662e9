// Package meter measures what each partition demands of a member, and how many handler
// calls the member can serve at once. It is the member's half of AutoBalance; package
// autobalance is the leader's.
//
//	Begin, Next, End ─► time in flight ─► minus waiting ─► minus per-call cost ─► cost
//	                         └─► limit: do calls take longer while more are in flight?
//	Arrived ─► rate
//
// A partition's demand is its rate times its cost. The cost is the handler time of one
// record in a full batch, plus its share of failed calls. If the handler hides a
// limit, such as a connection pool or the CPU, the time spent waiting for it is not cost.
//
// A call is timed until it defers its work. If that goes to a [Sink], the cost is that of
// the sink's writes, unless the calls occupy more of the member. Other deferred work has no cost.
// The time that records wait for MaxWait, or for room in the sink, does not count. The write times of
// several sinks are added up, even if they write in parallel.
//
// A partition that another member has measured keeps that cost while caches are cold: for
// 75 s, and longer if its cost is still higher. The extra work of that time is the price
// of a move, which each owner passes on to the next.
//
// The package does no I/O, reads no clock and starts no goroutine. One mutex guards a
// [Meter] and its partitions, and only that of a Sink is taken while it is held. A limited number of
// steps is timed per second, so the overhead does not grow with throughput.
//
// # Terms
//
//	step        the unit that is timed: a handler call, or some consecutive records of Each
//	stride      the number of records in a step of Each
//	flight      the steps that are running and being timed
//	slot        room for one call in a limited resource, such as a connection pool
//	service     the part of a step's duration in which it did not wait for a slot
//	model       an assumed number of slots, for which calls queue or which they share
//	limit       the component that chooses the model that fits the steps best
//	slope       how much a model's service grows with concurrency; near 0 for the right model
//	contest     a step whose end a queueing model and the unlimited model predict differently
//	lead        a model's won contests minus its lost ones
//	overtaken   a step that ended before the model would have given it a slot
//	usual       a partition's average over its last few steps
//	fit         the regression of service on batch size, which yields the per-call cost
//	cost        seconds of service per record in a full batch
//	demand      seconds of service that a partition needs per second
//	saturated   nearly all slots are always in use
//	cold start  the time after a move in which records cost more
//	inherited   measured by the partition's previous owner
package meter

// Package offline runs the assignors of package assign on JSON Lines input, so
// that plans can be computed, compared and stored without a cluster. Each input
// line is a [Problem]: a group, and the assignors to run on it. Each problem
// produces one result line. "groupctl plan --input" calls [Solver.Run] on
// files.
//
// A problem, shown here on several lines:
//
//	{"id":"x",
//	 "topics":[{"name":"t","partitions":3,"weights":[1,2.5,0],"class":"c",
//	            "racks":[["a","b"],["b","c"],["c","a"]]}],
//	 "members":[{"id":"m1","instance":"i1","rack":"a","topics":["t"],
//	             "owned":[{"topic":"t","partitions":[0]}],"generation":4,
//	             "capacity":2,"maxPartitions":50,"maxWeight":1e6,"labels":{"tier":"gold"},"draining":false}],
//	 "assignors":["balanced","range"],
//	 "options":{"perTopic":true,"racks":true,"tolerance":0.05,"maxMoves":10,
//	            "coPartition":[["t","u"]],
//	            "pins":[{"topic":"t","partitions":[0],"instance":"i1"}]}}
//
// The required fields are "id", each topic's "name" and "partitions", and each
// member's "id" and "topics". The other fields correspond to those of
// [assign.Group] and [Options]. Field names are case-sensitive. Unknown fields,
// duplicate fields, wrong types and trailing data are errors. Use null for an
// unknown value. It is accepted in any optional field, as a topic's
// "partitions", and inside "weights" and "racks".
//
// The output is a result, or an error for an invalid line:
//
//	{"id":"x","results":{"balanced":{"assignment":{…},"stats":{…},"unmet":[]}}}
//	{"id":"x","error":"members[0].capacity is \"2\"; use a number"}
//
// A result also has a list of "warnings" if [Problem.Warnings] returns any.
//
// The package does I/O only through the reader and writer passed to it. Results
// are deterministic, except for the elapsed time.
package offline

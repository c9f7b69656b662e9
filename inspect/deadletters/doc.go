// Package deadletters reads and replays dead-letter topics (DLQs), which hold copies of records
// that a group failed to process. It understands the headers of package member (member.DeadLetter),
// Spring Kafka, Kafka Connect and Kafka Streams.
//
//	topic := deadletters.In(client, "orders.dead")
//	counts, err := topic.Count(ctx, deadletters.Filter{})               // by error, topic and group
//	some, err := topic.Find(ctx, deadletters.Filter{Error: "503"}, 20) // individual records
//
// A replay sends records back to the group that failed. Plan it first to preview its effect:
//
//	plan, err := topic.PlanReplay(ctx, deadletters.Request{Filter: deadletters.Filter{Error: "503"}})
//	…
//	result, err := topic.Replay(ctx, plan, 100) // records per second
package deadletters

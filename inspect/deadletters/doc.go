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
//
// # Limits
//
// These limits also apply to the commands of 'groupctl dead-letters':
//
//   - If the dead-letter topic has an open transaction, they cannot read past it, and warn if it
//     hides records. 'replay --execute' sends the other records, and exits with 5.
//   - If the filters of an earlier replay were too long to store, such as dozens of --at or hundreds
//     of --skip, 'replay' refuses the records that it may have sent, until you delete its progress group.
//   - 'replay --to-origin' checks a compacted origin before it starts, so it can replace a record that
//     is written meanwhile. It waits 30 seconds for an open transaction there, and then fails.
//   - If a record batch expands to more than 256 MiB, 'list' and 'show' report its offsets,
//     continue after it, and exit with 5. 'replay' sends nothing until you pass the batch's first
//     offset to --skip.
//   - If there are over 1,000 distinct errors, 'list' prints the 1,000 with the most records, and
//     warns how many records it left out. Each count can then be too low by up to 0.1% of all
//     records.
package deadletters

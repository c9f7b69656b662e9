// Package incidents has only tests. They generate consumer groups whose condition is known, serve
// them over the Kafka protocol in virtual time, and compare the verdicts of Inspector.Explain with
// the truth. Each group is diagnosed with a full view, and with several worse ones. To print the
// tables for 1,000 groups, starting at a seed of your choice:
//
//	GROUPKIT_FULL=1 go test -tags synctests -v ./inspect/explain/internal/incidents -seed 5000
//
// Besides the true cause, two other verdicts count as right. One is leaves-repeatedly for a crash
// loop or a slow record. The other is empty for a stalled consumer that assigns itself partitions,
// because Kafka has no other trace of it.
package incidents

// Package election takes part in a leader election, using a Kafka group without topics.
//
// It speaks JoinGroup, SyncGroup and LeaveGroup itself, on its own client. Package
// ballot decides the winner, package lease keeps the membership, and package
// leadership runs the winner's term.
//
// One goroutine rejoins whenever the group rebalances or the candidacy changes. Each
// membership and each term has another. Close cancels the term and stays in the group
// until Lead has returned, so that no successor starts early. All methods are safe
// for concurrent use.
package election

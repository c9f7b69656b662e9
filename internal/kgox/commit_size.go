package kgox

const (
	// MaxCommitBytes bounds the records that one request makes the coordinator write. They must fit into one
	// batch, which is at most 1 MiB by default.
	MaxCommitBytes = 512 << 10
	// commitOverhead bounds the size of such a record, without its group, topic and metadata.
	commitOverhead = 256
)

// CommitBytes returns how much one committed or deleted offset counts toward [MaxCommitBytes].
func CommitBytes(group, topic, metadata string) int {
	return len(group) + len(topic) + len(metadata) + commitOverhead
}

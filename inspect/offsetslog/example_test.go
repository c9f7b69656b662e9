package offsetslog_test

import (
	"fmt"

	"github.com/groupkit/groupkit/inspect/offsetslog"
)

// Find the partition of __consumer_offsets that stores a group. Its leader is the group's coordinator.
func ExamplePartition() {
	fmt.Println("hash:", offsetslog.Hash("billing"))
	fmt.Println("partition:", offsetslog.Partition("billing", 50))
	// Output:
	// hash: -109829509
	// partition: 9
}

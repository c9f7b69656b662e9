package group

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
)

// TestLargeUndoFile reads back a file of more than 4 MiB.
func TestLargeUndoFile(t *testing.T) {
	saved := act.SavedOffsets{Group: "old"}
	for i := range 2000 {
		saved.Offsets = append(saved.Offsets, act.SavedOffset{
			TopicPartition: predict.TopicPartition{Topic: "orders", Partition: int32(i)},
			Commit:         &act.Commit{Offset: int64(i), LeaderEpoch: -1, Metadata: strings.Repeat("x", 4096)},
		})
	}
	path, err := saveOffsets(filepath.Join(t.TempDir(), "before.json"), saved)
	if err != nil {
		t.Fatal(err)
	}
	if read, err := readOffsets(path, "old"); err != nil || !reflect.DeepEqual(read, saved) {
		t.Errorf("got error %v and %d offsets, want the %d saved offsets", err, len(read.Offsets), len(saved.Offsets))
	}
}

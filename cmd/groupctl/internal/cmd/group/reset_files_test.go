package group

import (
	"errors"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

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
	if read, err := readOffsets(t.Context(), input{flag: "undo", path: path}, "old"); err != nil || !reflect.DeepEqual(read, saved) {
		t.Errorf("got error %v and %d offsets, want the %d saved offsets", err, len(read.Offsets), len(saved.Offsets))
	}
}

func TestOversizedFilesAreErrors(t *testing.T) {
	var saved act.SavedOffsets
	text := `{"group": "` + strings.Repeat("x", 100) + `"}`
	if err := decodeJSON(&boundedReader{strings.NewReader(text), 50}, &saved); !errors.Is(err, errTooLarge) {
		t.Errorf("JSON: got %v, want %v", err, errTooLarge)
	}
	if _, err := act.ReadOffsets(&boundedReader{iotest.OneByteReader(strings.NewReader("t,0,1500\n")), 6}, "g"); !errors.Is(err, errTooLarge) {
		t.Errorf("CSV: got %v, want %v", err, errTooLarge)
	}
}

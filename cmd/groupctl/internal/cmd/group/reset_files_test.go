package group

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// TestLargeUndoFile reads back a file of more than 4 MiB.
func TestLargeUndoFile(t *testing.T) {
	slowtest.SkipIfShort(t)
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
	slowtest.SkipIfShort(t)
	limited := func(text string, limit int64) io.Reader {
		return http.MaxBytesReader(nil, io.NopCloser(iotest.OneByteReader(strings.NewReader(text))), limit)
	}
	var saved act.SavedOffsets
	if err := decodeJSON(limited(`{"group": "`+strings.Repeat("x", 100)+`"}`, 50), &saved); !isTooLarge(err) {
		t.Errorf("JSON: got %v, want an error about the size", err)
	}
	if _, err := act.ReadOffsets(limited("t,0,1500\n", 6), "g"); !isTooLarge(err) {
		t.Errorf("CSV: got %v, want an error about the size", err)
	}
	long := "[" + strings.Repeat("{},", maxFileEntries) + "{}]"
	for _, format := range []string{`{"offsets": %s}`, `{"offsets": %s, "offsets": []}`, `{"data": {"partitions": %s}, "Data": {"partitions": null}}`} {
		if err := decodeJSON(strings.NewReader(fmt.Sprintf(format, long)), &saved); !errors.Is(err, errTooManyEntries) || saved.Offsets != nil {
			t.Errorf("%s: got %v and %d decoded offsets, want too many entries and none", format, err, len(saved.Offsets))
		}
	}
}

func TestFilesInAnotherEncodingAreRejectedByName(t *testing.T) {
	from := func(text string) input { return input{flag: "f", path: "-", stdin: strings.NewReader(text)} }
	_, undo := readOffsets(t.Context(), from("{\"group\": \"m\xFCller\"}"), "müller")
	_, offsets := readPositions(t.Context(), from("m\xFCller,orders,0,5\n"), "müller")
	for _, err := range []error{undo, offsets} {
		if err == nil || !strings.HasSuffix(err.Error(), "save it as UTF-8") {
			t.Errorf("got %v, want an error about UTF-8", err)
		}
	}
}

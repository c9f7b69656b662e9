package group

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/fuzztest"
)

// fuzzResetFile checks that an accepted file has one valid commit or deletion per partition, and reads the same
// when it is written again. read returns the file's content and its commits.
func fuzzResetFile[T any](f *testing.F, seed string, read func(*testing.T, input) (T, []act.SavedOffset, error)) {
	f.Add([]byte(seed))
	f.Fuzz(func(t *testing.T, content []byte) {
		var file T
		var want []act.SavedOffset
		var err error
		fuzztest.Bounded(t, len(content), func() { file, want, err = read(t, input{"file", textfile.Stdin, bytes.NewReader(content)}) })
		if err != nil {
			if string(content) == seed {
				t.Fatalf("got %v for the seed, want no error", err)
			}
			return
		}
		seen := map[predict.TopicPartition]bool{}
		for _, o := range want {
			if o.Topic == "" || o.Partition < 0 || seen[o.TopicPartition] || o.Commit != nil && o.Commit.Offset < 0 {
				t.Errorf("got %+v with commit %+v, want a new, valid partition and no negative offset", o.TopicPartition, o.Commit)
			}
			seen[o.TopicPartition] = true
		}
		written, err := json.Marshal(file)
		if err != nil {
			return // encoding/json reads time zones that it does not write
		}
		if _, got, err := read(t, input{"file", textfile.Stdin, bytes.NewReader(written)}); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v from %s, want %+v", got, err, written, want)
		}
	})
}

func FuzzUndoFile(f *testing.F) {
	const seed = `{"clusterId":"c","group":"g","savedAt":"2026-01-02T03:04:05Z","offsets":[` +
		`{"topic":"t","partition":0,"commit":{"offset":7,"leaderEpoch":2,"metadata":"m"}},{"topic":"t","partition":1,"commit":null}],"topicIds":{"t":"id"}}`
	fuzzResetFile(f, seed, func(t *testing.T, in input) (act.SavedOffsets, []act.SavedOffset, error) {
		saved, err := readOffsets(t.Context(), in, "g")
		return saved, saved.Offsets, err
	})
}

func FuzzPlanFile(f *testing.F) {
	const seed = `{"clusterId":"c","observedAt":"2026-01-02T03:04:05Z","data":{"group":"g","partitions":[` +
		`{"topic":"t","partition":0,"from":{"offset":7,"leaderEpoch":2},"to":{"offset":1},"start":0,"end":9,"again":6,"skipped":0},` +
		`{"topic":"t","partition":1,"from":null,"to":null}]},"warnings":[{"code":"c","message":"m"}],"errors":[]}`
	type planFile struct {
		Data *act.Reset `json:"data"`
	}
	fuzzResetFile(f, seed, func(t *testing.T, in input) (_ planFile, commits []act.SavedOffset, _ error) {
		plan, err := readPlan(t.Context(), in, "g")
		if err != nil {
			return planFile{}, nil, err
		}
		for _, p := range plan.Data.Partitions {
			commits = append(commits, act.SavedOffset{TopicPartition: p.TopicPartition, Commit: p.To})
		}
		return planFile{plan.Data}, commits, nil
	})
}

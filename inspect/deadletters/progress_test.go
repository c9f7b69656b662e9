package deadletters

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// Releases have stored these texts. Add to them, but never change them.
func TestStoredProgressIsReadWhole(t *testing.T) {
	filter := &Filter{
		Error: "503", Topic: "t", Partition: new(int32(1)), Offset: new(int64(2)), Group: "g",
		Since: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), Until: time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC),
		At: []Place{{Partition: 3, Offset: new(int64(4))}, {Partition: 5}}, MinReplays: 6,
	}
	const storedFilter = `{"error":"503","topic":"t","partition":1,"offset":2,"group":"g",` +
		`"since":"2027-01-01T00:00:00Z","until":"2027-01-02T00:00:00Z","at":[{"partition":3,"offset":4},{"partition":5}],"minReplays":6}`
	for stored, want := range map[string]progress{
		`{"run":"A","filter":{"error":"503"},"maxReplays":3}`:  {next: 7, run: "A", filter: &Filter{Error: "503"}, maxReplays: 3},
		`{"run":"A","skipped":[2,5],"ahead":"AQKsAg=="}`:       {next: 7, run: "A", skipped: []int64{2, 5}, ahead: []int64{8, 10, 310}},
		`{"run":"A","cluster":"C","filter":{},"maxReplays":3}`: {next: 7, run: "A", cluster: "C", filter: &Filter{}, maxReplays: 3},
		`{"run":"A","filter":` + storedFilter + `}`:            {next: 7, run: "A", filter: filter},
	} {
		if got := progressFrom(7, stored); !reflect.DeepEqual(got, want) {
			t.Errorf("read %s as %+v, want %+v", stored, got, want)
		}
		if got := want.metadata(); got != stored {
			t.Errorf("wrote %s, want %s", got, stored)
		}
	}
}

// Under another name, a resumed replay would find no progress, and send its records again.
func TestStoredProgressKeepsItsGroupName(t *testing.T) {
	topic := &Topic{name: "dead"}
	for want, request := range map[string]Request{
		"dead.replay-0f13e6e1fda5": {MaxReplays: 3, Skip: []Place{{Partition: 1}}},
		"dead.replay-6d24729a1ba7": {MaxReplays: 10},
		"dead.replay-ccd96c8076d9": {Filter: Filter{Error: "503"}, ReplayTopic: "r", ToOrigin: true, Group: "g"},
	} {
		if got := topic.progressGroup(request, cmp.Or(request.MaxReplays, DefaultReplays)); got != want {
			t.Errorf("%+v: got %s, want %s", request, got, want)
		}
	}
}

func TestAWholeBatchAheadFitsInTheMetadata(t *testing.T) {
	p := progress{next: 1 << 40, run: "A", filter: &Filter{Error: strings.Repeat("x", 1000)}}
	for i := range int64(replayBatch) {
		p.ahead = append(p.ahead, p.next+i*10_000)
	}
	stored := p.metadata()
	if got := progressFrom(p.next, stored); len(stored) > maxMetadataBytes || !slices.Equal(got.ahead, p.ahead) {
		t.Errorf("got %d offsets in %d bytes, want all %d in at most %d", len(got.ahead), len(stored), replayBatch, maxMetadataBytes)
	}
}

func FuzzProgressMetadata(f *testing.F) {
	f.Add(int64(7), `{"run":"A","ahead":"AAH//////////38="}`)
	f.Add(int64(0), `{"filter":{"error":"#\\n\\U99999999…"}}`)
	f.Fuzz(func(t *testing.T, next int64, metadata string) {
		p := progressFrom(next, metadata)
		if !slices.IsSorted(append([]int64{next}, p.ahead...)) {
			t.Errorf("got offsets %v, want them sorted and at least %d", p.ahead, next)
		}
		if p.filter != nil {
			p.filter.matcher()(Record{Error: &metadata})
		}
	})
}

package deadletters

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestProgressMetadataOf59eaf87IsRead(t *testing.T) {
	const stored = `{"run":"A","filter":{"error":"503"},"maxReplays":3}`
	want := progress{next: 7, run: "A", filter: &Filter{Error: "503"}, maxReplays: 3}
	if got := progressFrom(7, stored); !reflect.DeepEqual(got, want) || want.metadata() != stored {
		t.Errorf("got %+v and %s, want %+v and %s", got, want.metadata(), want, stored)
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

package kgox

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestSeedsSplitsListsAsKgoDoes(t *testing.T) {
	client, err := offlineClient(kgo.SeedBrokers("a:1, b:2,", "c:3"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	want := []string{"a:1", "b:2", "c:3"}
	if got := Seeds(client); !slices.Equal(got, want) || len(SeedNodes(client)) != len(want) {
		t.Errorf("got %q and %d nodes, want %q", got, len(SeedNodes(client)), want)
	}
}

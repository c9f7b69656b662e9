package sideclient_test

import (
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/sideclient"
)

// The race detector finds a slice of codecs that the clients share.
func TestClientsWithTheUsersCompressionAreCreatedConcurrently(t *testing.T) {
	want := []kgo.CompressionCodec{kgo.ZstdCompression(), kgo.GzipCompression()}
	user, err := kgo.NewClient(kgo.ProducerBatchCompression(slices.Clone(want)...), kgo.DisableClientMetrics()) // never connects
	if err != nil {
		t.Fatal(err)
	}
	defer user.Close()
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			side, err := sideclient.New(user)
			if err != nil {
				t.Error(err)
				return
			}
			defer side.Close()
			if got := kgox.Value[[]kgo.CompressionCodec](side, kgo.ProducerBatchCompression); !slices.Equal(got, want) {
				t.Errorf("got the codecs %v, want %v", got, want)
			}
		})
	}
	wg.Wait()
}

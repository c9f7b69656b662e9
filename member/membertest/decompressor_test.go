package membertest_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// runFinalizers returns once the finalizers of the objects in a sync.Pool have run.
func runFinalizers() {
	for range 5 {
		finalized := make(chan struct{})
		runtime.SetFinalizer(new(string), func(*string) { close(finalized) })
		runtime.GC()
		<-finalized
	}
}

func TestCompressedRecordsKeepTheirCodecAndLimit(t *testing.T) {
	value := strings.Repeat("a", 2<<20)
	for want, codec := range map[kgo.CompressionCodecType]kgo.CompressionCodec{kgo.CodecZstd: kgo.ZstdCompression(), kgo.CodecGzip: kgo.GzipCompression()} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			kafka.CreateTopic("t", 1)
			options := []kgo.Opt{kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(3 << 20)}
			m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, Client: options}, func(context.Context, []*kgo.Record) error { return nil })
			if err := m.Client().ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte(value)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			m.WaitCommitted()
			for _, r := range []*kgo.Record{m.Handled()[0], kafka.Records("t")[0]} {
				if got := kgo.CompressionCodecType(r.Attrs.CompressionType()); got != want || string(r.Value) != value {
					t.Errorf("got codec %d and %d bytes, want %d and %d", got, len(r.Value), want, len(value))
				}
			}

			limited, err := kgo.NewClient(append(kafka.Client(), kgo.ConsumeTopics("t"), kgo.MaxDecompressBatchBytes(1<<20))...)
			if err != nil {
				t.Fatal(err)
			}
			defer limited.Close()
			err = limited.PollFetches(t.Context()).Err()
			if _, ok := errors.AsType[*kgo.ErrDecompressTooLarge](err); !ok {
				t.Errorf("got %v, want the error of MaxDecompressBatchBytes", err)
			}
		})
	}
	runFinalizers()
}

// A decompressionSpy is a kgo.Decompressor and a kgo.PoolDecompressBytes that notes whether it was used.
type decompressionSpy struct{ used atomic.Bool }

func (s *decompressionSpy) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	s.used.Store(true)
	return kgo.DefaultDecompressor().Decompress(src, codec)
}

func (s *decompressionSpy) GetDecompressBytes([]byte, kgo.CompressionCodecType) []byte {
	s.used.Store(true)
	return nil
}

func (*decompressionSpy) PutDecompressBytes([]byte) {}

// roundTrip produces a compressed record of 2 MiB with a new client, and returns the error of reading it.
func roundTrip(t *testing.T, options ...kgo.Opt) error {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.ConsumeTopics("t"), kgo.ProducerBatchMaxBytes(3<<20))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, 2<<20)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return client.PollFetches(t.Context()).Err()
}

func TestCompressedRecordsUseTheOptionsOfEachClient(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		shared := kafka.Client()
		readWith := func(own ...kgo.Opt) error { return roundTrip(t, append(own, shared...)...) }

		var decompressor, pool decompressionSpy
		if err := readWith(kgo.WithDecompressor(&decompressor)); err != nil || !decompressor.used.Load() {
			t.Errorf("got error %v, decompressor used: %t; want nil and true", err, decompressor.used.Load())
		}
		if err := readWith(kgo.WithPools(&pool)); err != nil || !pool.used.Load() {
			t.Errorf("got error %v, pool used: %t; want nil and true", err, pool.used.Load())
		}
		if err := readWith(kgo.MaxDecompressBatchBytes(1 << 20)); err == nil {
			t.Error("got nil, want the error of MaxDecompressBatchBytes")
		}
		if err := readWith(); err != nil {
			t.Errorf("got %v, want nil: the limit belongs to another client", err)
		}
	})
}

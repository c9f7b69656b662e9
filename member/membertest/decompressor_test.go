package membertest_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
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

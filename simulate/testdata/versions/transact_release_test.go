package simulate

import (
	"context"
	"testing"

	oldkgo "RELEASED_KGO"
	old "github.com/groupkit/release/member"
	oldtransact "github.com/groupkit/release/member/transact"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/member/transact"
)

func TestTogetherInTransactions(t *testing.T) {
	alternateTransactVersions(t, func(ctx context.Context, k *membertest.Kafka, transform transact.Transform) error {
		dial := kgox.ValueOf[kgox.DialFunc](kgox.Find(k.Client(), "Dialer"), kgo.Dialer)
		opts := []oldkgo.Opt{
			oldkgo.SeedBrokers(k.Fake().ListenAddrs()...), oldkgo.Dialer(dial), oldkgo.DisableClientMetrics(),
			oldkgo.FetchIsolationLevel(oldkgo.ReadCommitted()), oldkgo.AdjustFetchOffsetsFn(rewindTo(oldkgo.NewOffset().At(0))),
		}
		m, err := old.New(old.Config{Group: "g", Topics: []string{"in"}, Client: opts})
		if err != nil {
			return err
		}
		return oldtransact.Run(ctx, m, func(ctx context.Context, r *oldkgo.Record) ([]*oldkgo.Record, error) {
			results, err := transform(ctx, currentRecord(r))
			var output []*oldkgo.Record
			for _, result := range results {
				output = append(output, &oldkgo.Record{Topic: result.Topic, Key: result.Key, Value: result.Value})
			}
			return output, err
		})
	})
}

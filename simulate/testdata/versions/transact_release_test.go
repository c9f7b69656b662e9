package simulate

import (
	"context"
	"testing"

	old "github.com/groupkit/release-COMMIT/member"
	oldtransact "github.com/groupkit/release-COMMIT/member/transact"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/transact"
)

// This file is compiled once for each release that has package transact.
func TestTogetherInTransactionsWithRELEASE(t *testing.T) {
	alternateTransactVersions(t, func(ctx context.Context, opts []kgo.Opt, transform transact.Transform) error {
		m, err := old.New(old.Config{Group: "g", Topics: []string{"in"}, Client: opts})
		if err != nil {
			return err
		}
		return oldtransact.Run(ctx, m, oldtransact.Transform(transform))
	})
}

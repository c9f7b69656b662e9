// Package features tests members, the inspector and groupctl. It is one package so that its tests share clusters in CI.
package features

import (
	"context"
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/soak"
)

// TestMain is also the entry point of the child processes that tests kill or pause.
func TestMain(m *testing.M) {
	harness.ProcessMain(copyRecords)
	soak.ProcessMain()
	cluster.Main(m)
}

func copyRecords(ctx context.Context, cfg harness.ProcessConfig, send func(harness.Report)) error {
	if cfg.ExactlyOnce {
		return transformExactlyOnce(ctx, cfg, send)
	}
	return copyInTransactions(ctx, cfg, send)
}

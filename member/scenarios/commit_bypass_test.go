package scenarios

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func TestCommitThroughTheClientChangesNoOffset(t *testing.T) {
	for name, configure := range map[string]func(*member.Config){"classic": func(*member.Config) {}, "KIP-848": onKIP848} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster848(t, 1)
				produce(t, cluster, 1, 10)
				var log capture.Log
				release := make(chan struct{})
				r := startRun(t, cluster, func(cfg *member.Config) {
					configure(cfg)
					cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
				}, member.Each(func(_ context.Context, record *kgo.Record) error {
					if record.Offset == 3 {
						<-release
					}
					return nil
				}))
				defer close(release)
				committedAt(t, r, 3)

				client := r.Client()
				admin := kadm.NewClient(client)
				wantOffset := func(after, group string, want int64, err error) {
					t.Helper()
					stored, fetchErr := admin.FetchOffsets(t.Context(), group)
					if got := stored["t"][0].At; got != want || err != nil || fetchErr != nil {
						t.Errorf("after %s: got the offset %d and the errors %v and %v, want %d", after, got, err, fetchErr, want)
					}
				}
				wantOffset("CommitUncommittedOffsets", "g", 3, client.CommitUncommittedOffsets(t.Context()))
				wantOffset("CommitRecords", "g", 3, client.CommitRecords(t.Context(), &kgo.Record{Topic: "t", Offset: 9}))
				rewind := map[string]map[int32]kgo.EpochOffset{"t": {0: {Epoch: -1, Offset: 1}}}
				client.CommitOffsetsSync(t.Context(), rewind, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, _ *kmsg.OffsetCommitResponse, err error) {
					wantOffset("CommitOffsetsSync", "g", 3, err)
				})
				var offsets kadm.Offsets
				offsets.AddOffset("t", 0, 7, -1)
				wantOffset("an admin commit", "other", 7, admin.CommitAllOffsets(t.Context(), "other", offsets))
				if err := admin.CommitAllOffsets(t.Context(), "g", offsets); err == nil {
					t.Error("an admin commit for the running group returned nil, want the coordinator's rejection")
				}

				time.Sleep(10 * time.Second)
				if got := strings.Count(log.String(), member.ErrCommitBypassed.Error()); got != 1 {
					t.Errorf("got ErrCommitBypassed %d times in the log, want once:\n%s", got, &log)
				}
				if h := r.Health(); !h.Ready() || h.Err != nil {
					t.Errorf("got the health %v, want it ready without an error", h)
				}
			})
		})
	}
}

package scenarios

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/member/transact"
)

const (
	laterMetadata = "m groupkit.fence=7 groupkit.owner=9 groupkit.handled=AQID groupkit.moved=ID groupkit.partitions=1"
	knownMetadata = "m groupkit.fence=7 groupkit.owner=9 groupkit.moved=ID groupkit.partitions=1"
)

// inheritCommit creates a topic with two records, commits the first, and returns the group's config.
func inheritCommit(t *testing.T, kafka *membertest.Kafka, metadata string) member.Config {
	kafka.CreateTopic("t", 1)
	kafka.Produce("t", "handled", "next")
	client, err := kgo.NewClient(kafka.Client()...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "t", At: 1, LeaderEpoch: -1, Metadata: metadata})
	if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "g", offsets); err != nil {
		t.Fatal(err)
	}
	cfg := member.Config{Group: "g", Topics: []string{"t"}}
	cfg.Logger = slog.New(slog.DiscardHandler)
	return cfg
}

func TestUnknownEntryIsRemovedBeforeTheFirstCall(t *testing.T) {
	for name, configure := range map[string]func(*member.Config){
		"in order": func(*member.Config) {},
		"by key":   func(cfg *member.Config) { cfg.Order = member.ByKey },
		"KIP-848":  func(cfg *member.Config) { cfg.GroupProtocol = member.ConsumerProtocol },
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				cfg := inheritCommit(t, kafka, laterMetadata)
				configure(&cfg)
				m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error {
					if got := kafka.Fake().GroupInfo("g").Commits["t"][0]; got.Offset != 1 || got.Metadata != knownMetadata {
						t.Errorf("got offset %d with %q at the first call, want 1 with %q", got.Offset, got.Metadata, knownMetadata)
					}
					return nil
				})
				m.WaitCommitted()
			})
		})
	}
}

// transact.Run commits nothing of its own before Start if the commit is a guess, and needs that mark.
func TestUnknownEntryLeavesAGuessToTheSecondGroup(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		cfg := inheritCommit(t, kafka, "m groupkit.fence=7 groupkit.guess=1 groupkit.handled=AQID")
		denial := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, Err: kerr.CoordinatorLoadInProgress, Count: -1})
		defer denial.Remove()
		kafka.StartFunc(cfg, func(ctx context.Context, m *member.Member) error {
			return transact.Run(ctx, m, func(context.Context, *kgo.Record) ([]*kgo.Record, error) { return nil, nil })
		})
		time.Sleep(10 * time.Second)
		if got, want := kafka.Fake().GroupInfo("g").Commits["t"][0].Metadata, "m groupkit.fence=7 groupkit.guess=1"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestUnknownEntryBlocksTheStartWhileCommitsFail(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		cfg := inheritCommit(t, kafka, laterMetadata)
		denial := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.GroupAuthorizationFailed, Count: -1})
		m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
		time.Sleep(2 * time.Minute)
		if got := len(m.Calls()); got > 0 {
			t.Errorf("got %d calls beside the unknown entry, want none", got)
		}
		if err := m.Health().Err; err == nil || !strings.Contains(err.Error(), "later release") {
			t.Errorf("got the health %v, want a blocked start", err)
		}
		isDenial := func(e member.Event) bool {
			return e.Kind == member.EventCommitFailed && errors.Is(e.Err, kerr.GroupAuthorizationFailed)
		}
		if !slices.ContainsFunc(m.Events(), isDenial) {
			t.Error("got no EventCommitFailed, want one with the cause")
		}

		denial.Remove()
		m.WaitCommitted()
	})
}

func TestUnknownEntryIsTheOnlyReasonToReplaceACommit(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		cfg := inheritCommit(t, kafka, knownMetadata)
		var commits atomic.Int64
		kafka.Fake().ControlKey(int16(kmsg.OffsetCommit), func(kmsg.Request) (kmsg.Response, error, bool) {
			commits.Add(1)
			return nil, nil, false
		})
		m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error {
			if got := commits.Load(); got > 0 {
				t.Errorf("got %d commits before the first call, want none", got)
			}
			return nil
		})
		m.WaitCommitted()
	})
}

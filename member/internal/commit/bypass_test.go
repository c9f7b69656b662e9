package commit

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A bypassRig is a rig whose client has polled the 10 records of t[0] in group "g", and has
// committed position 3.
type bypassRig struct {
	*rig
	kgox.GroupObserver // only Claim is called

	watch   *BypassWatch
	records []*kgo.Record
	log     capture.Log
	written atomic.Int32 // commit requests
}

func (r *bypassRig) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, conn net.Conn, _ error) {
	kgox.Observe(conn, broker, r)
}

func (r *bypassRig) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == kmsg.OffsetCommit {
		r.written.Add(1)
	}
}

func (r *bypassRig) Claim(req *kgox.GroupRequest) bool {
	if req.Commit != nil {
		r.watch.Observe(req.Commit)
	}
	return false
}

func withBypassRig(t *testing.T, name string, test func(*testing.T, *bypassRig)) {
	for protocol, opts := range map[string][]kgo.Opt{"classic": nil, "KIP-848": {kgo.ServerSideBalancer()}} {
		t.Run(name+"/"+protocol, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				r, cluster := new(bypassRig), newCluster(t)
				logger := slog.New(slog.NewTextHandler(&r.log, &slog.HandlerOptions{Level: slog.LevelWarn}))
				r.watch = &BypassWatch{Group: "g", Logger: logger}
				r.rig = newRig(t, cluster, append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()),
					kgo.WithHooks(r, r.watch), kgo.Dialer(new(kgox.Connections).Dialer(cluster.Dial)))...)
				r.cfg.Bypasses = r.watch
				for len(r.records) < 10 {
					if err := r.client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
						t.Fatal(err)
					}
					r.records = append(r.records, r.client.PollFetches(t.Context()).Records()...)
				}
				r.commitAt(3)
				r.wantWarnings(t, 0, nil)
				test(t, r)
			})
		})
	}
}

func (r *bypassRig) wantWarnings(t *testing.T, want int, wantErr error) {
	t.Helper()
	if got, err := strings.Count(r.log.String(), "CommitUncommittedOffsets"), r.Bypassed(); got != want || !errors.Is(err, wantErr) {
		t.Errorf("got %d warnings and error %v, want %d and %v", got, err, want, wantErr)
	}
}

func (r *bypassRig) fetched(t *testing.T) kadm.Offsets {
	t.Helper()
	stored, err := kadm.NewClient(r.client).FetchOffsets(t.Context(), "g")
	if err != nil {
		t.Fatal(err)
	}
	return stored.Offsets()
}

// failCommit fails the next commit with refusal, or closes its connection if that is nil.
func (r *bypassRig) failCommit(refusal *kerr.Error) {
	r.cluster.ControlKey(int16(kmsg.OffsetCommit), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if refusal == nil {
			return nil, errors.New("connection closed"), true
		}
		resp, topic := req.ResponseKind().(*kmsg.OffsetCommitResponse), req.(*kmsg.OffsetCommitRequest).Topics[0]
		resp.Topics = []kmsg.OffsetCommitResponseTopic{{
			Topic: topic.Topic, TopicID: topic.TopicID, Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: refusal.Code}},
		}}
		return resp, nil, true
	})
}

// clone returns another client with the options of the rig's, and more.
func (r *bypassRig) clone(t *testing.T, more ...kgo.Opt) *kgo.Client {
	return r.cluster.NewClient(t, append(r.client.Opts(), more...)...)
}

func TestACommitThatBypassesTheCommitterIsReported(t *testing.T) {
	offsets := map[string]map[int32]kgo.EpochOffset{"t": {0: {Offset: 10}}}
	for name, bypass := range map[string]func(*testing.T, *bypassRig){
		"CommitUncommittedOffsets": func(t *testing.T, r *bypassRig) { _ = r.client.CommitUncommittedOffsets(t.Context()) },
		"CommitRecords":            func(t *testing.T, r *bypassRig) { _ = r.client.CommitRecords(t.Context(), r.records...) },
		"CommitOffsetsSync":        func(t *testing.T, r *bypassRig) { r.client.CommitOffsetsSync(t.Context(), offsets, nil) },
		"CommitOffsets": func(t *testing.T, r *bypassRig) {
			done := make(chan struct{})
			r.client.CommitOffsets(t.Context(), offsets, func(*kgo.Client, *kmsg.OffsetCommitRequest, *kmsg.OffsetCommitResponse, error) { close(done) })
			<-done
		},
		"kadm with the stored metadata": func(t *testing.T, r *bypassRig) {
			_, _ = kadm.NewClient(r.client).CommitOffsets(t.Context(), "g", r.fetched(t))
		},
		"raw request without metadata": func(t *testing.T, r *bypassRig) {
			req := &kmsg.OffsetCommitRequest{Group: "g", Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}}}
			req.MemberID, req.Generation = r.client.GroupMetadata()
			_, _ = r.client.Request(t.Context(), req)
		},
		"while another client shares the options": func(t *testing.T, r *bypassRig) {
			r.clone(t, kgo.ConsumerGroup("other"))
			_ = r.client.CommitUncommittedOffsets(t.Context())
		},
	} {
		withBypassRig(t, name, func(t *testing.T, r *bypassRig) {
			bypass(t, r)
			r.wantWarnings(t, 1, ErrBypassed)
		})
	}
}

func TestOtherCommitsAreNotReportedAsBypasses(t *testing.T) {
	retried := func(refusal *kerr.Error) func(*testing.T, *bypassRig) {
		return func(t *testing.T, r *bypassRig) {
			r.failCommit(refusal)
			r.commitAt(4)
		}
	}
	for name, commit := range map[string]func(*testing.T, *bypassRig){
		"retry after a closed connection": retried(nil),
		"retry after a stale epoch":       retried(kerr.StaleMemberEpoch),
		"retry after a coordinator move":  retried(kerr.NotCoordinator),
		"claim":                           func(t *testing.T, r *bypassRig) { _, _ = r.Committer.Claim(t.Context(), r.part) },
		"another group": func(t *testing.T, r *bypassRig) {
			_, _ = kadm.NewClient(r.client).CommitOffsets(t.Context(), "other", r.fetched(t))
		},
		"another member with the same options": func(t *testing.T, r *bypassRig) {
			other := r.clone(t)
			time.Sleep(time.Minute)
			_ = other.CommitRecords(t.Context(), r.records...)
		},
		"kadm on another client with the same options": func(t *testing.T, r *bypassRig) {
			_, _ = kadm.NewClient(r.clone(t, kgo.ConsumerGroup("other"))).CommitOffsets(t.Context(), "g", r.fetched(t))
		},
	} {
		withBypassRig(t, name, func(t *testing.T, r *bypassRig) {
			before := r.written.Load()
			commit(t, r)
			if r.written.Load() == before {
				t.Error("got no commit request, want at least one")
			}
			r.client.Close() // with uncommitted records
			r.wantWarnings(t, 0, nil)
		})
	}
}

func TestABypassIsLoggedOnceAndReportedFor15Minutes(t *testing.T) {
	withBypassRig(t, "CommitRecords", func(t *testing.T, r *bypassRig) {
		for _, record := range r.records {
			time.Sleep(time.Minute)
			_ = r.client.CommitRecords(t.Context(), record)
		}
		time.Sleep(15*time.Minute - time.Second)
		r.wantWarnings(t, 1, ErrBypassed)
		time.Sleep(time.Second)
		r.wantWarnings(t, 1, nil)
		_ = r.client.CommitRecords(t.Context(), r.records...)
		r.wantWarnings(t, 2, ErrBypassed)
	})
}

func TestTheFinalCommitRepairsABypassThoughThePositionIsUnchanged(t *testing.T) {
	for name, refusal := range map[string]*kerr.Error{"at once": nil, "after a refusal": kerr.RebalanceInProgress} {
		withBypassRig(t, name, func(t *testing.T, r *bypassRig) {
			token, err := r.Committer.Claim(t.Context(), r.part)
			if err := errors.Join(err, r.client.CommitUncommittedOffsets(t.Context())); err != nil {
				t.Fatal(err)
			}
			if refusal != nil {
				r.failCommit(refusal)
			}
			r.final()
			if got := r.stored(r.part); got.Offset != 3 || memberbytes.OffsetMetadata(got.Metadata).Owner() != token {
				t.Errorf("got offset %d with metadata %q, want 3 with the owner's token %d", got.Offset, got.Metadata, token)
			}
		})
	}
}

func TestTheFinalCommitRepairsABypassAfterAFailedCheck(t *testing.T) {
	withBypassRig(t, "for a second", func(t *testing.T, r *bypassRig) {
		_, err := r.Committer.Claim(t.Context(), r.part)
		if err := errors.Join(err, r.client.CommitUncommittedOffsets(t.Context())); err != nil {
			t.Fatal(err)
		}
		fault := r.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.GroupAuthorizationFailed, Count: -1})
		time.AfterFunc(time.Second, func() { fault.Remove() })
		r.final()
		time.Sleep(time.Second)
		if r.stored(r.part).Offset != 3 {
			t.Errorf("got offset %d, want 3", r.stored(r.part).Offset)
		}
	})
}

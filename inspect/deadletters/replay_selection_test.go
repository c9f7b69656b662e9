package deadletters_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func placesAt(offsets ...int64) (places []deadletters.Place) {
	for _, offset := range offsets {
		places = append(places, deadletters.Place{Offset: &offset})
	}
	return places
}

// storeProgress commits the progress of a request, as another release or a mirror would.
func (u *users) storeProgress(request deadletters.Request, next int64, metadata string) {
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: "dead", At: next, LeaderEpoch: -1, Metadata: metadata})
	u.must(kadm.NewClient(u.client).CommitAllOffsets(u.t.Context(), u.plan(u.t, request).Data.Progress, offsets))
}

// cameBack writes a dead-letter record for each count of replays.
func (u *users) cameBack(counts ...int64) {
	for _, count := range counts {
		r := &kgo.Record{Topic: "dead", Headers: letterWith(member.DeadLetterTopicHeader, "users").Headers}
		r.Headers = append(r.Headers, memberbytes.Replay{Count: count, To: "users", Topic: "users"}.Headers()...)
		u.must(u.client.ProduceSync(u.t.Context(), r).FirstErr())
	}
}

func TestReplayWithAHigherLimitSendsOnlyWhatTheLowerOneLeftOut(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		u := newUsers(t, "delete")
		u.cameBack(0, 0, 1, 3, 3, 5)
		for i, step := range []struct {
			limit int64
			skip  []deadletters.Place
			want  int64
		}{{1, placesAt(1), 1}, {0, nil, 1}, {4, placesAt(4), 1}, {0, nil, 0}, {4, nil, 0}, {10, nil, 1}, {20, nil, 0}} {
			if answer := u.replay(t, deadletters.Request{ToOrigin: true, MaxReplays: step.limit, Skip: step.skip}); answer.Data.Sent != step.want || !answer.Data.Done {
				t.Errorf("step %d, with the limit %d: got %d records sent and %v, want %d", i, step.limit, answer.Data.Sent, answer.Errors, step.want)
			}
		}
		if skipped := u.replay(t, deadletters.Request{ToOrigin: true, MaxReplays: 4, Filter: deadletters.Filter{At: placesAt(1, 4)}}); skipped.Data.Sent != 2 {
			t.Errorf("got %d of the skipped records sent by position, want 2", skipped.Data.Sent)
		}
	})
}

func TestStoredProgressWithAnotherLimitUnderTheDefaultNameIsResumed(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		u := newUsers(t, "delete")
		u.cameBack(0, 0, 4, 4)
		u.storeProgress(deadletters.Request{ToOrigin: true}, 3, `{"run":"A","filter":{},"maxReplays":5,"skipped":[1]}`)
		if answer := u.replay(t, deadletters.Request{ToOrigin: true, MaxReplays: 5}); answer.Data.Sent != 1 {
			t.Errorf("got %d records sent, want only the last", answer.Data.Sent)
		}
	})
}

func TestReplayIgnoresAnotherClustersOffsets(t *testing.T) {
	all := deadletters.Request{ToOrigin: true}
	other := deadletters.Request{ToOrigin: true, Filter: deadletters.Filter{Topic: "users"}}
	for metadata, isIgnored := range map[string]bool{
		`{"run":"A","cluster":"source","filter":{},"maxReplays":3}`:                                  false,
		`{"run":"A","cluster":"source","filter":{"at":[{"partition":0}]},"maxReplays":3}`:            false,
		`{"run":"A","cluster":"source","filter":{"at":[{"partition":0,"offset":1}]},"maxReplays":3}`: true,
		`{"run":"A","cluster":"source","filter":{},"maxReplays":3,"skipped":[12]}`:                   true,
		`{"run":"A","cluster":"source","filter":{},"maxReplays":3,"ahead":"AQ=="}`:                   true,
		`{"run":"A","cluster":"source"}`:                                                             true,
		`{"run":"A","cluster":"mirror","filter":{},"maxReplays":3,"skipped":[12]}`:                   false,
		`{"run":"A","filter":{},"maxReplays":3,"skipped":[12]}`:                                      false,
	} {
		for name, request := range map[string]deadletters.Request{"its own": all, "another replay's": other} {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				u := newUsers(t, "delete", kfake.ClusterID("mirror"))
				u.deadLetter("a b c d e")
				u.storeProgress(all, 3, metadata)
				want := int64(2)
				if isIgnored {
					want = 5
				}
				answer := u.replay(t, request)
				if !answer.Data.Done || answer.Data.Sent != want || slices.Contains(codes(answer.Warnings), "OTHER_CLUSTER") != isIgnored {
					t.Errorf("%s %s: got %d records sent, %v and %v, want %d, and a warning if all", name, metadata, answer.Data.Sent, answer.Warnings, answer.Errors, want)
				}
				if again := u.replay(t, request); again.Data.Sent != 0 {
					t.Errorf("%s %s: got %d records sent by the next run, want none", name, metadata, again.Data.Sent)
				}
			})
		}
	}
}

func TestReplayStoresItsCluster(t *testing.T) {
	for _, at := range [][]deadletters.Place{nil, slices.Repeat(placesAt(0), 500)} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			u := newUsers(t, "delete", kfake.ClusterID("source"))
			u.deadLetter("a")
			answer := u.replay(t, deadletters.Request{ToOrigin: true, Filter: deadletters.Filter{At: at}})
			stored, err := kadm.NewClient(u.client).FetchOffsets(t.Context(), answer.Data.Progress)
			u.must(err)
			if got := stored["dead"][0].Metadata; !strings.Contains(got, `"cluster":"source"`) {
				t.Errorf("with %d places: got the metadata %s, want the cluster's ID", len(at), got)
			}
		})
	}
}

func TestReplaySkipsAStreamsRecordWithoutItsOriginal(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		u := newUsers(t, "delete")
		for i, r := range []*kgo.Record{{Key: []byte("tombstone")}, {}, {Value: []byte("keyless")}, {Value: []byte{}}} {
			r.Topic = "dead"
			r.Headers = letterWith("__streams.errors.exception", "E", "__streams.errors.topic", "users",
				"__streams.errors.partition", "0", "__streams.errors.offset", strconv.Itoa(40+i)).Headers
			u.must(u.client.ProduceSync(t.Context(), r).FirstErr())
		}
		u.cameBack(0) // another program's record can be empty
		answer := u.replay(t, deadletters.Request{ToOrigin: true})
		if written := u.PartitionInfo("users", 0).HighWatermark; !answer.Data.Done || answer.Data.Letters != 4 || written != 4 {
			t.Errorf("got %+v and %d records written, want 4", answer.Data, written)
		}
		if !slices.Equal(codes(answer.Warnings), []string{"SKIPPED"}) || !strings.Contains(answer.Warnings[0].Message, "at users:0:41;") {
			t.Errorf("got the warnings %v, want SKIPPED with the original's position", answer.Warnings)
		}
	})
}

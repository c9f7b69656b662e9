package deadletters_test

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// users is a cluster with the topics "users" and "dead", which have one partition each.
type users struct {
	billing
	*kafkatest.Cluster
	t *testing.T
}

func newUsers(t *testing.T, policy string, options ...kfake.Opt) *users {
	t.Helper()
	u := &users{t: t, Cluster: kafkatest.NewCluster(t, append(options, kfake.SeedTopics(1, "dead"))...)}
	u.client = u.NewClient(t)
	u.must(u.CreateTopic("users", 1, map[string]string{"cleanup.policy": policy}))
	return u
}

func (u *users) must(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

// keyed parses KEY=VALUE, or KEY for a tombstone.
func keyed(topic, text string) *kgo.Record {
	key, value, hasValue := strings.Cut(text, "=")
	r := &kgo.Record{Topic: topic, Key: []byte(key)}
	if hasValue {
		r.Value = []byte(value)
	}
	return r
}

// write appends space-separated records to "users".
func (u *users) write(records string) {
	for text := range strings.FieldsSeq(records) {
		u.must(u.client.ProduceSync(u.t.Context(), keyed("users", text)).FirstErr())
	}
}

// deadLetter appends space-separated records to "dead". Each can end in @OFFSET, which is its origin.
func (u *users) deadLetter(records string) {
	for text := range strings.FieldsSeq(records) {
		text, offset, _ := strings.Cut(text, "@")
		r := keyed("dead", text)
		r.Headers = letterWith(member.DeadLetterTopicHeader, "users", member.DeadLetterPartitionHeader, "0", member.DeadLetterOffsetHeader, offset).Headers
		u.must(u.client.ProduceSync(u.t.Context(), r).FirstErr())
	}
}

// outdated returns the places that a plan's errors name.
func outdated(t *testing.T, plan inspect.Answer[*deadletters.Replay]) (offsets []int64, skip []deadletters.Place) {
	t.Helper()
	for _, p := range plan.Errors {
		offset, err := strconv.ParseInt(strings.TrimPrefix(p.Target, "0:"), 10, 64)
		if err != nil || p.Code != "COMPACTED" || !strings.HasSuffix(p.Message, "--skip "+p.Target) {
			t.Fatalf("got the error %+v, want COMPACTED with a position for --skip", p)
		}
		offsets = append(offsets, offset)
		skip = append(skip, deadletters.Place{Offset: &offset})
	}
	return offsets, skip
}

func TestReplayToACompactedOriginReplacesNoNewerRecord(t *testing.T) {
	for name, test := range map[string]struct {
		policy, origin, letters string
		start                   int64 // of the origin's log
		want                    []int64
	}{
		"the latest values":           {origin: "a=0 a=1 b c=1", letters: "a=1@1 b@2"},
		"an update and a deletion":    {origin: "a=1 b=1 c=1 a=2 b", letters: "a=1@0 b=1@1 c=1@2", want: []int64{0, 1}},
		"not compacted":               {policy: "delete", origin: "a=1 a=2", letters: "a=1@0"},
		"an empty value is no delete": {origin: "a a=", letters: "a@0", want: []int64{0}},
		"both versions failed":        {origin: "a=1 a=2", letters: "a=1@0 a=2@1", want: []int64{0}},
		"a replayed copy":             {origin: "a=1 a=1", letters: "a=1@0"},
		"serialized again":            {origin: "a=1", letters: "a=1.0@0"},
		"the tombstone has expired":   {origin: "x=1 y=1", letters: "a=1@0", want: []int64{0}},
		"the original has expired":    {policy: "compact,delete", origin: "a=1 b=1 b=2", start: 2, letters: "a=1@0 b=1@1", want: []int64{0, 1}},
		"a mirror's lower offsets":    {origin: "a=1 a=2", letters: "a=1@50", want: []int64{0}},
		"unknown offsets":             {origin: "a=1 a=2 b=1", letters: "a=1 b=1 c=1", want: []int64{0}},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				u := newUsers(t, cmp.Or(test.policy, "compact"))
				u.write(test.origin)
				u.deadLetter(test.letters)
				if test.start > 0 {
					_, err := kadm.NewClient(u.client).DeleteRecords(t.Context(), kadm.Offsets{"users": {0: {Topic: "users", At: test.start}}})
					u.must(err)
				}
				got, skip := outdated(t, u.plan(t, deadletters.Request{ToOrigin: true}))
				if !slices.Equal(got, test.want) {
					t.Fatalf("got errors for the records %v, want %v", got, test.want)
				}
				want := len(strings.Fields(test.letters)) - len(test.want)
				if rest := u.replay(t, deadletters.Request{ToOrigin: true, Skip: skip}); !rest.Data.Done || rest.Data.Sent != int64(want) {
					t.Errorf("without them: got %+v and %v, want %d records sent", rest.Data, rest.Errors, want)
				}
			})
		})
	}
}

func TestReplayToACompactedOriginNamesAllRecordsAndReadsOnlyTheTail(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const older, n = 7, 30
		u := newUsers(t, "compact")
		u.write(strings.Repeat("x=1 ", older))
		for i := range n {
			u.write(fmt.Sprintf("k%d=1 k%d=2", i, i))
			u.deadLetter(fmt.Sprintf("k%d=1@%d", i, older+2*i))
		}
		var read, all int64
		dead := deadletters.In(u.client, "dead", deadletters.OnProgress(func(r, a int64) { read, all = r, a }))
		plan, err := dead.PlanReplay(t.Context(), deadletters.Request{ToOrigin: true})
		u.must(err)
		if got, _ := outdated(t, plan); len(got) != n {
			t.Errorf("got errors for %d records, want %d", len(got), n)
		}
		if read != 2*n || all != 2*n {
			t.Errorf("got the final progress %d of %d, want the %d offsets from the oldest original on", read, all, 2*n)
		}
	})
}

func TestReplayToACompactedOriginIsRefusedIfItCannotBeRead(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.ListOffsets} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			u := newUsers(t, "compact")
			u.write("a=1")
			u.deadLetter("a=1@0")
			u.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: "users", Err: kerr.TopicAuthorizationFailed, Count: -1})
			if plan := u.plan(t, deadletters.Request{ToOrigin: true}); !slices.Equal(codes(plan.Errors), []string{"NOT_AUTHORIZED"}) {
				t.Errorf("%s is denied: got the errors %v, want NOT_AUTHORIZED", key.Name(), plan.Errors)
			}
		})
	}
}

func TestReplayToACompactedOriginWaitsForAnOpenTransaction(t *testing.T) {
	for end, want := range map[kgo.TransactionEndTry]int{kgo.TryCommit: 1, kgo.TryAbort: 0} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			u := newUsers(t, "compact")
			u.write("a=1")
			u.deadLetter("a=1@0")
			producer := u.NewClient(t, kgo.TransactionalID("open"))
			u.must(producer.BeginTransaction())
			u.must(producer.ProduceSync(t.Context(), keyed("users", "a=2")).FirstErr())
			ended := make(chan error)
			time.AfterFunc(15*time.Second, func() { ended <- producer.EndTransaction(t.Context(), end) })
			plan := u.plan(t, deadletters.Request{ToOrigin: true})
			u.must(<-ended)
			if got, _ := outdated(t, plan); len(got) != want {
				t.Errorf("commit = %t: got errors for the records %v, want %d", end, got, want)
			}
		})
	}
}

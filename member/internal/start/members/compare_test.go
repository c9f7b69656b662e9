package members

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// The log of each case has one record per second, and ends with a transaction.
const (
	logStart         = 10
	transactionStart = 30
	highWatermark    = 35 // while the transaction is open; its marker is one more

	missing    = -1 // commits
	beforeLog  = 2
	pastTheLog = 400

	noRecord = -1
)

func timestampOf(offset int64) time.Time {
	return time.Date(1999, 12, 31, 23, 0, int(offset), 0, time.UTC)
}

// unset stands for kgo's default in place of an offset's name.
const unset = "unset"

// offsets has each kind of kgo.Offset, with results before the log, in it, in the transaction and past the log.
var offsets = map[string]kgo.Offset{
	"start":          kgo.NewOffset().AtStart(),
	"start+5":        kgo.NewOffset().AtStart().Relative(5),
	"start+22":       kgo.NewOffset().AtStart().Relative(22),
	"start+500":      kgo.NewOffset().AtStart().Relative(500),
	"end":            kgo.NewOffset().AtEnd(),
	"end-3":          kgo.NewOffset().AtEnd().Relative(-3),
	"end-500":        kgo.NewOffset().AtEnd().Relative(-500),
	"at 3":           kgo.NewOffset().At(3),
	"at 15":          kgo.NewOffset().At(15),
	"at 32":          kgo.NewOffset().At(32),
	"at 500":         kgo.NewOffset().At(500),
	"time of 3":      kgo.NewOffset().AfterMilli(timestampOf(3).UnixMilli()),
	"time of 15":     kgo.NewOffset().AfterMilli(timestampOf(15).UnixMilli()),
	"time of 32":     kgo.NewOffset().AfterMilli(timestampOf(32).UnixMilli()),
	"time of 500":    kgo.NewOffset().AfterMilli(timestampOf(500).UnixMilli()),
	"lookback":       kgo.LookbackOffset(10 * time.Second),
	"rewind":         kgo.RewindOffset(10 * time.Second),
	"committed":      kgo.NewOffset().AtCommitted(),
	"start no reset": kgo.NoResetOffset().AtStart(),
	"end no reset":   kgo.NoResetOffset().AtEnd(),
}

type startCase struct {
	start, reset  string // keys of offsets, or unset
	readCommitted bool
	open          bool // the transaction, while the consumers start
	commit        int64
}

func (c startCase) String() string {
	return fmt.Sprintf("start=%s,reset=%s,readCommitted=%t,open=%t,commit=%d", c.start, c.reset, c.readCommitted, c.open, c.commit)
}

// startCases sets one of the two offsets at a time, or each pair with GROUPKIT_FULL.
func startCases() (cases []startCase) {
	names := append(slices.Sorted(maps.Keys(offsets)), unset)
	for _, start := range names {
		for _, reset := range names {
			isPair := start != unset && reset != unset
			isInvalid := start == "rewind" // kgo rejects it
			if isInvalid || (isPair && os.Getenv("GROUPKIT_FULL") == "") {
				continue
			}
			for _, commit := range []int64{missing, beforeLog, pastTheLog} {
				for _, readCommitted := range []bool{false, true} {
					cases = append(cases,
						startCase{start, reset, readCommitted, false, commit},
						startCase{start, reset, readCommitted, true, commit})
				}
			}
		}
	}
	return cases
}

// knownDifference returns the member's first record in the cases where it may differ from kgo's.
// Without a commit, kgo fetches from an exact start offset as it is, and resets it if it is out of range. A member
// commits its start before it fetches, and takes the nearest offset that it can read.
//
// With its default reset, kgo takes a commit past the log for the log's end. A member redelivers the log instead.
func (c startCase) knownDifference() (first int64, differs bool) {
	forbidsResets := c.start == "committed" || strings.HasSuffix(c.start, "no reset")
	rewinds := c.reset == "rewind" || (c.reset == unset && !forbidsResets)
	if c.commit == pastTheLog && rewinds {
		return logStart, true
	}
	if c.commit != missing {
		return 0, false
	}
	start := c.start
	if start == unset {
		start = c.reset // as in kgo
	}
	isHeldBack := c.open && c.readCommitted
	switch {
	case start == "at 3":
		return logStart, true
	case isHeldBack && (start == "at 32" || start == "at 500"):
		return transactionStart, true
	case start == "at 500" && c.open:
		return highWatermark, true
	case start == "at 500":
		return highWatermark + 1, true
	}
	return 0, false
}

// The resolver copies kgo's rules, so plain kgo is its reference.
func TestKgoAndAMemberStartAtTheSameRecord(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, c := range startCases() {
		t.Run(c.String(), func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				got, plain := c.firstRecords(t, kafka)
				want, differs := c.knownDifference()
				if !differs {
					want = plain
				}
				if got != want {
					t.Errorf("the member's first record is %d and kgo's %d, want %d for the member", got, plain, want)
				}
			})
		})
	}
}

func (c startCase) options() []kgo.Opt {
	opts := []kgo.Opt{kgo.FetchMaxWait(2 * time.Second)}
	if c.start != unset {
		opts = append(opts, kgo.ConsumeStartOffset(offsets[c.start]))
	}
	if c.reset != unset {
		opts = append(opts, kgo.ConsumeResetOffset(offsets[c.reset]))
	}
	if c.readCommitted {
		return append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	return append(opts, kgo.FetchIsolationLevel(kgo.ReadUncommitted()))
}

// firstRecords returns the offsets of the first records that a member and a plain client get.
func (c startCase) firstRecords(t *testing.T, kafka *membertest.Kafka) (ofMember, ofKgo int64) {
	kafka.CreateTopic("t", 1)
	kafka.ProduceRecords(records(0, transactionStart)...)
	must(t, kafka.Fake().DeleteRecords("t", 0, logStart))
	producer := newClient(t, kafka, kgo.TransactionalID("producer"))
	must(t, producer.BeginTransaction())
	must(t, producer.ProduceSync(t.Context(), records(transactionStart, highWatermark)...).FirstErr())
	if !c.open {
		must(t, producer.EndTransaction(t.Context(), kgo.TryCommit))
	}
	if c.commit != missing {
		var commits kadm.Offsets
		commits.AddOffset("t", 0, c.commit, -1)
		for _, group := range []string{"member", "kgo"} {
			must(t, kadm.NewClient(producer).CommitAllOffsets(t.Context(), group, commits))
		}
	}

	cfg := member.Config{Group: "member", Topics: []string{"t"}, Client: c.options()}
	cfg.Logger = slog.New(slog.DiscardHandler)
	m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
	plain := newClient(t, kafka, append(c.options(), kgo.ConsumerGroup("kgo"), kgo.ConsumeTopics("t"))...)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	polled := make(chan []*kgo.Record, 1)
	go func() { polled <- pollRecords(ctx, plain) }()

	time.Sleep(10 * time.Second)
	kafka.ProduceRecords(records(40, 41)...) // for those that wait at the end
	if c.open {
		must(t, producer.EndTransaction(t.Context(), kgo.TryCommit))
	}
	<-ctx.Done()
	return firstOffset(m.Handled()), firstOffset(<-polled)
}

func records(from, to int64) (all []*kgo.Record) {
	for offset := from; offset < to; offset++ {
		all = append(all, &kgo.Record{Topic: "t", Timestamp: timestampOf(offset)})
	}
	return all
}

func pollRecords(ctx context.Context, client *kgo.Client) (polled []*kgo.Record) {
	for len(polled) == 0 && ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		polled = fetches.Records()
		if fetches.Err() != nil {
			time.Sleep(time.Second) // without a reset, kgo repeats the error at once
		}
	}
	return polled
}

func firstOffset(records []*kgo.Record) int64 {
	if len(records) == 0 {
		return noRecord
	}
	return records[0].Offset
}

func newClient(t *testing.T, kafka *membertest.Kafka, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(kafka.Client(), opts...)...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

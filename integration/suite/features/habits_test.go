package features

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

const habitRecords = 1000

// A habitScene runs a program with default settings and a dead-letter topic. Each topic has one partition.
type habitScene struct {
	*testing.T
	cluster              *cluster.Cluster
	group, in, out, dead string
	result               chan error // of the program
}

func (s *habitScene) fill() { harness.Produce(s.T, s.cluster, s.in, habitRecords) }

func (s *habitScene) start(program func(context.Context, *member.Member) error) {
	m, err := member.New(member.Config{
		Group: s.group, Topics: []string{s.in}, DeadLetterTopic: s.dead, Client: []kgo.Opt{kgo.SeedBrokers(s.cluster.Seeds()...)},
	})
	if err != nil {
		s.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { s.result <- program(s.Context(), m) })
	s.Cleanup(running.Wait)
}

func (s *habitScene) awaitCommit() {
	harness.Eventually(s.T, "all records are committed", func() (bool, string) {
		committed := harness.CommittedSum(s.T, s.cluster, s.group)
		return committed == habitRecords, fmt.Sprint(committed)
	})
}

// wantStopped wants the program to end with an error that names the cure.
func (s *habitScene) wantStopped(cure string, maxCommit int64) {
	select {
	case err := <-s.result:
		if err == nil || !strings.Contains(err.Error(), cure) {
			s.Errorf("got the error %v, want one that says %q", err, cure)
		}
	case <-time.After(harness.Patience):
		s.Error("the program still runs, want it stopped")
	}
	if got := harness.CommittedSum(s.T, s.cluster, s.group); got > maxCommit {
		s.Errorf("got the commit %d, want at most %d", got, maxCommit)
	}
}

// wantAllForwarded wants each input's value in the output.
func (s *habitScene) wantAllForwarded() {
	s.awaitCommit()
	want := readSortedValues(s.T, s.cluster, s.in)
	reader := harness.NewClient(s.T, s.cluster, kgo.ConsumeTopics(s.out), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	ctx, cancel := context.WithTimeout(s.Context(), harness.Patience)
	defer cancel()
	var got []string
	for !slices.Equal(got, want) && ctx.Err() == nil {
		for r := range reader.PollFetches(ctx).RecordsAll() {
			got = append(got, string(r.Value))
		}
		slices.Sort(got)
		got = slices.Compact(got)
	}
	if !slices.Equal(got, want) {
		s.Errorf("got %d distinct outputs, want the values of the %d inputs", len(got), len(want))
	}
}

func TestHabitsOfGoProgrammersLoseNothing(t *testing.T) {
	t.Parallel()
	for name, play := range map[string]func(*habitScene){
		"a pooled buffer":        produceFromAPooledBuffer,
		"a scratch slice":        transformWithAScratchSlice,
		"decryption in place":    decryptInPlace,
		"a logged outage":        logAnOutage,
		"Produce after Progress": produceAfterProgress,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Shared(t)
			s := &habitScene{
				T: t, cluster: c, group: harness.UniqueName(t, "group"), result: make(chan error, 1),
				in: harness.NewTopic(t, c, 1), out: harness.NewTopic(t, c, 1), dead: harness.NewTopic(t, c, 1),
			}
			play(s)
			if dead := readSortedValues(t, c, s.dead); len(dead) > 0 {
				t.Errorf("got %d dead-letter records, want none", len(dead))
			}
		})
	}
}

func produceFromAPooledBuffer(s *habitScene) {
	s.fill()
	pool := sync.Pool{New: func() any { return new(bytes.Buffer) }}
	s.start(func(ctx context.Context, m *member.Member) error {
		return m.RunUntil(ctx, member.Each(func(ctx context.Context, r *kgo.Record) error {
			buffer := pool.Get().(*bytes.Buffer)
			defer pool.Put(buffer)
			buffer.Reset()
			buffer.Write(r.Value)
			return m.Produce(ctx, &kgo.Record{Topic: s.out, Value: buffer.Bytes()})
		}))
	})
	s.wantAllForwarded()
}

func transformWithAScratchSlice(s *habitScene) {
	s.fill()
	var scratch []byte
	s.start(func(ctx context.Context, m *member.Member) error {
		return transact.Run(ctx, m, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
			scratch = append(scratch[:0], r.Value...)
			return []*kgo.Record{{Topic: s.out, Value: scratch}}, nil
		})
	})
	s.wantAllForwarded()
}

// decryptInPlace follows the documentation of cipher.AEAD. Its sink has one outage.
func decryptInPlace(s *habitScene) {
	block, err := aes.NewCipher(make([]byte, 32))
	if err != nil {
		s.Fatal(err)
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		s.Fatal(err)
	}
	nonce := make([]byte, aead.NonceSize())
	var sealed []*kgo.Record
	for i := range habitRecords {
		sealed = append(sealed, &kgo.Record{Topic: s.in, Value: aead.Seal(nil, nonce, fmt.Append(nil, i), nil)})
	}
	if err := harness.NewClient(s.T, s.cluster).ProduceSync(s.Context(), sealed...).FirstErr(); err != nil {
		s.Fatal(err)
	}

	stored, writes := harness.NewRecordLog(), 0
	s.start(runningUntil(member.Sink(member.SinkConfig{}, func(_ context.Context, records []*kgo.Record) error {
		for _, r := range records {
			if _, err := aead.Open(r.Value[:0], nonce, r.Value, nil); err != nil {
				return member.Permanent(err)
			}
		}
		writes++
		if writes == 1 {
			return member.Unavailable(errors.New("connection refused"))
		}
		for _, r := range records {
			stored.Add(r)
		}
		return nil
	})))
	s.awaitCommit()
	if got := stored.Distinct(); got != habitRecords {
		s.Errorf("got %d decrypted records, want %d", got, habitRecords)
	}
}

func logAnOutage(s *habitScene) {
	s.fill()
	stored, refusals := harness.NewRecordLog(), 5
	each := member.Each(func(_ context.Context, r *kgo.Record) error {
		if r.Offset >= 100 && refusals > 0 {
			refusals--
			return member.Unavailable(errors.New("connection refused"))
		}
		stored.Add(r)
		return nil
	})
	s.start(runningUntil(func(ctx context.Context, records []*kgo.Record) error {
		if err := each(ctx, records); err != nil {
			s.Log(err)
		}
		return nil
	}))
	s.awaitCommit()
	if got := stored.Distinct(); got != habitRecords {
		s.Errorf("got %d stored records, want %d", got, habitRecords)
	}
}

func produceAfterProgress(s *habitScene) {
	s.fill()
	s.start(func(ctx context.Context, m *member.Member) error {
		return m.RunUntil(ctx, func(ctx context.Context, records []*kgo.Record) error {
			for i, r := range records {
				member.Progress(ctx, i+1)
				if err := m.Produce(ctx, &kgo.Record{Topic: s.out, Value: r.Value}); err != nil {
					return err
				}
			}
			return nil
		})
	})
	s.wantStopped("call Produce before Progress", 1) // a commit can come between the two calls
}

package features

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// A group dead-letters its records. After its handler is fixed, groupctl replays them, and is
// killed once during the replay.
func TestDeadLettersAreReplayedOnlyToTheFailedGroup(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	const records, rate, batch = 60, 2, 1 // at this rate a batch is one record, and the replay takes 30 s
	topic, deadLetters, back, group := harness.NewTopic(t, c, 3), harness.NewTopic(t, c, 3), harness.NewTopic(t, c, 2), harness.UniqueName(t, "group")
	harness.Produce(t, c, topic, records)
	configure := func(cfg *member.Config) {
		cfg.DeadLetterTopic, cfg.ReplayTopic, cfg.Attempts = deadLetters, back, 1
		cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.DeadLetter }
	}
	failing := harness.NewRecordLog()
	failing.Before = func(_ context.Context, r *kgo.Record) error { return errors.New("not ready for " + string(r.Value)) }
	r := harness.StartRunner(t, c, group, topic, failing, configure)
	harness.Eventually(t, "all records are dead-lettered", func() (bool, string) {
		n := harness.CommittedSum(t, c, group)
		return n == records, fmt.Sprint(n)
	})
	r.MustClose(t)

	fixed, other := harness.NewRecordLog(), harness.NewRecordLog()
	harness.StartRunner(t, c, group, topic, fixed, func(cfg *member.Config) {
		configure(cfg)
		cfg.OnFailure = nil
	})
	harness.StartRunner(t, c, harness.UniqueName(t, "group"), topic, other, nil)
	other.AwaitDistinct(t, records)
	ctl := harness.BuildGroupctl(t, c)
	args := []string{"dead-letters", "replay", deadLetters, "--replay-topic", back, "--error", "not ready for #"}
	var plan deadletters.Replay
	harness.Eventually(t, "the group reads its replay topic", func() (bool, string) {
		a, err := ctl.TryJSON(t, 0, &plan, args...)
		return err == nil && plan.Letters == records, fmt.Sprint(err, a.Errors)
	})
	kill := exec.Command(ctl.Path, append([]string{"-b", strings.Join(c.Seeds(), ",")}, append(args, "--execute", "--rate", fmt.Sprint(rate))...)...)
	if err := kill.Start(); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, "some records are replayed", func() (bool, string) {
		n := fixed.Distinct()
		return n > 2, fmt.Sprint(n)
	})
	if err := kill.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = kill.Wait()
	ctl.Run(t, 0, &plan, append(args, "--execute")...)
	if !plan.Done || plan.Letters >= records || plan.Sent != plan.Letters {
		t.Errorf("after the kill: got %+v, want a completed replay of only the remaining records", plan)
	}
	fixed.AwaitDistinct(t, records)
	time.Sleep(time.Second) // gives duplicates time to arrive
	if twice := fixed.Redelivered(); len(twice) > batch {
		t.Errorf("%d records were replayed twice, want at most one batch", len(twice))
	}
	if twice := other.Redelivered(); len(twice) > 0 {
		t.Errorf("another group got %d records again, want none", len(twice))
	}
}

// A compacted topic rejects a whole batch for one record without a key, while its other partition
// accepts records that come later in the dead-letter topic.
func TestAReplayNamesARejectedRecordAndSendsTheOthersOnce(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	const records, keyless = 20, 6
	origin, dead := harness.NewTopicWith(t, c, 2, map[string]string{"cleanup.policy": "compact"}), harness.NewTopic(t, c, 1)
	client := harness.NewClient(t, c)
	var letters []*kgo.Record
	for i := range records {
		letters = append(letters, &kgo.Record{Topic: dead, Key: fmt.Append(nil, i), Headers: []kgo.RecordHeader{
			{Key: member.DeadLetterTopicHeader, Value: []byte(origin)}, {Key: member.DeadLetterPartitionHeader, Value: fmt.Append(nil, i%2)},
		}})
	}
	letters[keyless].Key = nil
	if err := client.ProduceSync(t.Context(), letters...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	topic, total := deadletters.In(client, dead), int64(0)
	for _, skip := range [][]deadletters.Place{nil, nil, {{Offset: new(int64(keyless))}}} {
		replay, err := topic.PlanReplay(t.Context(), deadletters.Request{ToOrigin: true, Skip: skip})
		if err == nil {
			replay, err = topic.Replay(t.Context(), replay, 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		if stopped := strings.Contains(fmt.Sprint(replay.Errors), fmt.Sprint("--skip 0:", keyless)); stopped != (skip == nil) {
			t.Errorf("with Skip %v: got errors %v, want the record named unless it is skipped", skip, replay.Errors)
		}
		total += replay.Data.Sent
		ends, err := kadm.NewClient(client).ListEndOffsets(t.Context(), origin)
		if stored := ends[origin][0].Offset + ends[origin][1].Offset; err != nil || stored != total {
			t.Errorf("got %d stored records and error %v, want the %d that were reported as sent", stored, err, total)
		}
	}
	if total != records-1 {
		t.Errorf("got %d records sent, want %d", total, records-1)
	}
}

package integration

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// TestDeadLettersGoBackToTheGroupThatFailed has a group set its records aside, and sends them back once
// it is mended, by a process that is killed on the way.
func TestDeadLettersGoBackToTheGroupThatFailed(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	const records, rate, batch = 60, 2, 1 // at this rate a batch is one letter, and all take 30 s
	topic, letters, back, group := harness.NewTopic(t, c, 3), harness.NewTopic(t, c, 3), harness.NewTopic(t, c, 2), harness.UniqueName(t, "group")
	harness.Produce(t, c, topic, records)
	configure := func(cfg *member.Config) {
		cfg.DeadLetterTopic, cfg.ReplayTopic, cfg.Attempts = letters, back, 1
		cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.DeadLetter }
	}
	failing := newBook()
	failing.first = func(_ context.Context, r *kgo.Record) error { return errors.New("not ready for " + string(r.Value)) }
	r := startRunner(t, c, group, topic, failing, configure)
	harness.Eventually(t, "all records are dead letters", func() (bool, string) {
		n := harness.CommittedSum(t, c, group)
		return n == records, fmt.Sprint(n)
	})
	r.close(t)

	mended, other := newBook(), newBook()
	startRunner(t, c, group, topic, mended, func(cfg *member.Config) {
		configure(cfg)
		cfg.OnFailure = nil
	})
	startRunner(t, c, harness.UniqueName(t, "group"), topic, other, nil)
	other.complete(t, records)
	ctl := buildGroupctl(t, c)
	args := []string{"dead-letters", "replay", letters, "--replay-topic", back, "--error", "not ready for #"}
	var plan deadletters.Replay
	harness.Eventually(t, "the group reads its replay topic", func() (bool, string) {
		a, err := ctl.ask(t, 0, &plan, args...)
		return err == nil && plan.Letters == records, fmt.Sprint(err, a.Errors)
	})
	kill := exec.Command(ctl.path, append([]string{"-b", strings.Join(c.Seeds(), ",")}, append(args, "--execute", "--rate", fmt.Sprint(rate))...)...)
	if err := kill.Start(); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, "some letters are back", func() (bool, string) {
		n := mended.distinct()
		return n > 2, fmt.Sprint(n)
	})
	if err := kill.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = kill.Wait()
	ctl.run(t, 0, &plan, append(args, "--execute")...)
	if !plan.Done || plan.Letters >= records || plan.Sent != plan.Letters {
		t.Errorf("after the kill: %+v", plan)
	}
	mended.complete(t, records)
	time.Sleep(time.Second) // more than is expected would come now
	if twice := mended.twice(); len(twice) > batch {
		t.Errorf("%d letters came back twice, more than a batch", len(twice))
	}
	if twice := other.twice(); len(twice) > 0 {
		t.Errorf("another group got %d records again", len(twice))
	}
}

package metrics_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/metrics"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

const deniedAges = `groupkit_look_problems{part="age",reason="NOT_AUTHORIZED"}`

var denyRead = kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1}

// logInto returns a logger, and calls check with its output once exporters that start later have stopped.
func logInto(t *testing.T, check func(log string)) *slog.Logger {
	var log capture.Log
	t.Cleanup(func() { check(log.String()) })
	return slog.New(slog.NewTextHandler(&log, nil))
}

func TestDeniedReadIsAProblemUntilItIsGranted(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 5)
		commit(t, fake, "billing", 2)
		denial := fake.Fault(denyRead)
		logger := logInto(t, func(log string) {
			if strings.Count(log, "\n") != 1 || !strings.Contains(log, "READ") || !strings.Contains(log, "orders") {
				t.Errorf("got the log %q, want one line about READ on orders", log)
			}
		})
		exporter := start(t, fake.NewClient(t), metrics.Options{Logger: logger})
		await(t, exporter, deniedAges, 1)

		// A group that has caught up causes no fetch, and so no denial.
		commit(t, fake, "billing", 5)
		if got := await(t, exporter, `groupkit_group_lag{group="billing"}`, 0)[deniedAges]; got != 1 {
			t.Errorf("got %v problems while the group has no lag, want 1", got)
		}
		produce(t, fake, 3)
		await(t, exporter, `groupkit_group_lag{group="billing"}`, 3)

		denial.Remove()
		time.Sleep(time.Minute)
		all := scrape(t, exporter)
		if all[deniedAges] != 0 || all[`groupkit_group_age_seconds{group="billing"}`] == 0 {
			t.Errorf("want an age and no problem once READ is granted, got:\n%s", exporter.Text())
		}
	})
}

// GroupsNotSeen fires if a timestamp stops.
func TestDeniedReadFailsNoPoll(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 5)
		commit(t, fake, "billing", 2)
		fake.Fault(denyRead)
		exporter := start(t, fake.NewClient(t), metrics.Options{})
		before := await(t, exporter, deniedAges, 1)
		time.Sleep(time.Minute)
		after := scrape(t, exporter)
		for _, series := range []string{`groupkit_look_timestamp_seconds`, `groupkit_group_look_timestamp_seconds{group="billing"}`} {
			if after[series] <= before[series] {
				t.Errorf("got %s = %v a minute after %v, want it to advance", series, after[series], before[series])
			}
		}
		if text := string(exporter.Text()); strings.Contains(text, "look_failed") || strings.Contains(text, `part="groups"`) {
			t.Errorf("want no failed poll of a group, got:\n%s", text)
		}
	})
}

func TestDeniedReadIsNoProblemIfNoAgeIsExported(t *testing.T) {
	for name, options := range map[string]metrics.Options{
		"NoAge":   {NoAge: true},
		"Exclude": {Exclude: func(group string) bool { return group == "billing" }},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t)
				produce(t, fake, 5)
				commit(t, fake, "billing", 2)
				fake.Fault(denyRead)
				options.Logger = logInto(t, func(log string) {
					if log != "" {
						t.Errorf("got the log %q, want none", log)
					}
				})
				exporter := start(t, fake.NewClient(t), options)
				time.Sleep(time.Minute)
				all := scrape(t, exporter)
				if all[deniedAges] != 0 || all["groupkit_look_timestamp_seconds"] == 0 {
					t.Errorf("want a poll without problems, got:\n%s", exporter.Text())
				}
			})
		})
	}
}

func TestDeniedRetentionIsAProblemUntilItIsGranted(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 5)
		commit(t, fake, "billing", 2)
		denial := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Resource: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1})
		exporter := start(t, fake.NewClient(t), metrics.Options{})
		await(t, exporter, deniedAges, 1)

		denial.Remove()
		time.Sleep(time.Minute)
		all := scrape(t, exporter)
		if all[deniedAges] != 0 || all[`groupkit_group_lost_in_seconds{group="billing"}`] == 0 {
			t.Errorf("want a time until loss and no problem once DESCRIBE_CONFIGS is granted, got:\n%s", exporter.Text())
		}
	})
}

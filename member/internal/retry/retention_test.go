package retry

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

var compacted = map[string]string{"cleanup.policy": "compact"}

func allDestinations() *Config {
	cfg := oneDelay()
	cfg.DeadLetterTopic, cfg.ReplayTopic = "dead", "replay"
	return cfg
}

func (f *fixture) alter(topic, name, value string) {
	f.t.Helper()
	if _, err := kadm.NewClient(f.client).AlterTopicConfigs(f.t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, topic); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) wantUnsafe(topic, text string) {
	f.t.Helper()
	if err := f.writeTo(f.t.Context(), topic, errBad, failed("x")); !errors.Is(err, ErrUnsafeTopic) || !strings.Contains(err.Error(), text) {
		f.t.Errorf("write to %s: got %v, want ErrUnsafeTopic with %q", topic, err, text)
	}
}

func TestRetentionProblemsAreReportedUntilTheyAreFixed(t *testing.T) {
	for _, c := range []struct {
		topic, name, value, fixed string
		reported, blocks          bool
	}{
		{"dead", "cleanup.policy", "compact", "delete", true, true},
		{"dead", "cleanup.policy", "compact,delete", "delete", true, true},
		{"dead", "retention.ms", "0", "-1", false, false},
		{"dead", "retention.bytes", "2000", "-1", false, false},
		{"replay", "cleanup.policy", "compact", "delete", true, false},
		{first, "cleanup.policy", "compact", "delete", true, true},
		{first, "retention.ms", "9999", "-1", true, true},
		{first, "retention.ms", "0", "10000", true, true},
		{first, "retention.bytes", "2000", "-1", true, false},
	} {
		setting := c.name + "=" + c.value
		runOnCluster(t, c.topic+" "+setting, func(t *testing.T, f *fixture) {
			others := slices.DeleteFunc([]string{"t", first, "dead", "replay"}, func(topic string) bool { return topic == c.topic })
			f.create(nil, 1, others...)
			f.create(map[string]string{c.name: c.value}, 1, c.topic)
			f.start(allDestinations())
			if err := f.events.Faults().Err(); strings.Contains(fmt.Sprint(err), setting) != c.reported {
				t.Errorf("got the fault %v at the start, want %s in it: %t", err, setting, c.reported)
			}
			switch {
			case c.blocks:
				f.wantUnsafe(c.topic, setting)
				time.Sleep(3 * checkInterval)
				f.wantValues(c.topic)
				f.wantReports(setting)
			case c.topic != "replay":
				f.mustWrite(c.topic, failed("x"))
			}

			f.alter(c.topic, c.name, c.fixed)
			time.Sleep(2 * checkInterval)
			if err := f.events.Faults().Err(); err != nil {
				t.Errorf("got the fault %v after the fix, want none", err)
			}
			if c.blocks {
				f.mustWrite(c.topic, failed("x"))
			}
		})
	}
}

func TestRetentionIsCheckedBeforeAWrite(t *testing.T) {
	runOnCluster(t, "created later", func(t *testing.T, f *fixture) {
		f.start(&Config{DeadLetterTopic: "dead"})
		f.create(compacted, 1, "dead")
		f.wantUnsafe("dead", "cleanup.policy")
	})
	runOnCluster(t, "altered later", func(t *testing.T, f *fixture) {
		f.create(nil, 1, "dead")
		requests := f.kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Observe: true, Count: -1})
		f.start(&Config{DeadLetterTopic: "dead"})
		f.mustWrite("dead", failed("x"))
		f.alter("dead", "cleanup.policy", "compact")
		time.Sleep(10 * checkInterval)
		if requests.Hits() != 1 {
			t.Errorf("got %d DescribeConfigs requests, want only the first", requests.Hits())
		}
		f.wantUnsafe("dead", "cleanup.policy")
	})
	runOnCluster(t, "only the first check must succeed", func(t *testing.T, f *fixture) {
		f.create(nil, 1, "dead")
		fault := f.fail(kmsg.DescribeConfigs, kerr.RequestTimedOut, -1)
		f.start(&Config{DeadLetterTopic: "dead"})
		f.wantUnsafe("dead", "cannot read the configs")
		fault.Remove()
		f.mustWrite("dead", failed("x"))
		f.fail(kmsg.DescribeConfigs, kerr.RequestTimedOut, -1)
		time.Sleep(2 * checkInterval)
		f.mustWrite("dead", failed("x"))
	})
}

func TestRetentionCheckIsSkippedWithOneWarning(t *testing.T) {
	partial := kversion.Stable()
	partial.SetMaxKeyVersion(kmsg.DescribeConfigs.Int16(), -1)
	for name, c := range map[string]struct {
		opts     []kfake.Opt
		requests int
	}{
		"ZooKeeper":   {[]kfake.Opt{kafkatest.WithoutKRaft()}, 0},
		"unsupported": {[]kfake.Opt{kfake.MaxVersions(partial)}, 0},
		"denied":      {nil, 4},
	} {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.create(compacted, 1, "dead")
			denied := f.fail(kmsg.DescribeConfigs, kerr.TopicAuthorizationFailed, -1)
			f.start(&Config{DeadLetterTopic: "dead"})
			for range 12 {
				f.mustWrite("dead", failed("x"))
				time.Sleep(time.Minute + time.Second)
			}
			if denied.Hits() != c.requests {
				t.Errorf("got %d DescribeConfigs requests, want %d", denied.Hits(), c.requests)
			}
			if got := strings.Count(f.log.String(), "skipped the check"); got != 1 {
				t.Errorf("got %d warnings, want 1", got)
			}
			if err := f.events.Faults().Err(); err != nil {
				t.Errorf("got the fault %v, want none", err)
			}
		}, c.opts...)
	}
}

func TestRetentionBytesAreTheSourcesIfTheBrokersRequireALimit(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		f.create(map[string]string{"retention.bytes": "2000"}, 1, "t")
		f.kafka.ControlKey(int16(kmsg.CreateTopics), func(req kmsg.Request) (kmsg.Response, error, bool) {
			f.kafka.KeepControl()
			unlimited := slices.ContainsFunc(req.(*kmsg.CreateTopicsRequest).Topics[0].Configs, func(config kmsg.CreateTopicsRequestTopicConfig) bool {
				return config.Name == "retention.bytes" && *config.Value == "-1"
			})
			resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
			resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: first, ErrorCode: kerr.PolicyViolation.Code}}
			return resp, nil, unlimited
		})
		f.start(oneDelay())
		f.mustWrite(first, failed("x"))
		f.wantReports("retention.bytes=2000")
	})
}

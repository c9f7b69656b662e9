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
	"github.com/twmb/franz-go/pkg/kgo"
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
	runOnCluster(t, "only the first check delays writes", func(t *testing.T, f *fixture) {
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
			if name == "ZooKeeper" {
				kafkatest.ShowZooKeeper(t, f.kafka)
			}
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
			isCurable := name == "denied"
			if err := f.events.Faults().Err(); strings.Contains(fmt.Sprint(err), "grant the principal DESCRIBE_CONFIGS") != isCurable {
				t.Errorf("got the fault %v, want one that names the grant: %t", err, isCurable)
			}
			f.alter("dead", "cleanup.policy", "delete")
			denied.Remove()
			time.Sleep(17 * time.Minute)
			if err := f.events.Faults().Err(); err != nil {
				t.Errorf("got the fault %v after the grant, want none", err)
			}
		}, c.opts...)
	}
}

func TestRetentionIsCheckedOnAServiceThatShowsNeitherMode(t *testing.T) {
	runOnCluster(t, "it responds", func(t *testing.T, f *fixture) {
		f.create(compacted, 1, "dead")
		f.start(&Config{DeadLetterTopic: "dead"})
		f.wantUnsafe("dead", "cleanup.policy")
	}, kafkatest.WithoutKRaft())
	runOnCluster(t, "it hides a ZooKeeper that is down", func(t *testing.T, f *fixture) {
		f.create(nil, 1, "dead")
		zooKeeper := f.kafka.NewZooKeeper(t, kmsg.DescribeConfigs)
		zooKeeper.StopFor(9 * time.Minute)
		f.start(&Config{DeadLetterTopic: "dead"}, kgo.Dialer(zooKeeper.Dial))
		for range 8 {
			f.writeEventually("dead")
			time.Sleep(50 * time.Second)
		}
		if got := zooKeeper.Blocked(); got != 1 {
			t.Errorf("got %d blocked threads, want 1", got)
		}
	}, kafkatest.WithoutKRaft())
}

// writeEventually repeats a write as the consumer does, for up to 20 s, and returns how long that took.
func (f *fixture) writeEventually(topic string) time.Duration {
	f.t.Helper()
	began := time.Now()
	for {
		err := f.writeTo(f.t.Context(), topic, errBad, failed("x"))
		if err == nil {
			return time.Since(began)
		}
		if !errors.Is(err, ErrUnsafeTopic) || time.Since(began) > 20*time.Second {
			f.t.Fatalf("write to %s: got %v after %s, want nil", topic, err, time.Since(began))
		}
		time.Sleep(UnsafeTopicDelay)
	}
}

// failingChecks are the ways in which DescribeConfigs fails without a final error.
var failingChecks = map[string]func(kmsg.Request) (kmsg.Response, error){
	"a disconnect":     func(kmsg.Request) (kmsg.Response, error) { return nil, errors.New("closed") },
	"an omitted topic": func(req kmsg.Request) (kmsg.Response, error) { return req.ResponseKind(), nil },
}

func (f *fixture) respondToChecks(respond func(kmsg.Request) (kmsg.Response, error)) {
	f.kafka.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		f.kafka.KeepControl()
		resp, err := respond(req)
		return resp, err, true
	})
}

func TestRetentionCheckThatKeepsFailingDelaysOnlyTheFirstWrite(t *testing.T) {
	for name, respond := range failingChecks {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.create(nil, 1, "dead")
			f.respondToChecks(respond)
			f.start(&Config{DeadLetterTopic: "dead"})
			time.Sleep(time.Minute)
			if took := f.writeEventually("dead"); took < checkPatience {
				t.Errorf("the first write took %s, want at least %s", took, checkPatience)
			}
			time.Sleep(2 * checkInterval)
			f.mustWrite("dead", failed("x"))
			if err := f.events.Faults().Err(); err != nil {
				t.Errorf("got the fault %v, want none", err)
			}
		})
	}
}

func TestRetentionProblemStandsWhileChecksFail(t *testing.T) {
	breaks := map[string]func(*fixture){
		"a denial": func(f *fixture) { f.fail(kmsg.DescribeConfigs, kerr.TopicAuthorizationFailed, -1) },
	}
	for name, respond := range failingChecks {
		breaks[name] = func(f *fixture) { f.respondToChecks(respond) }
	}
	for name, breakChecks := range breaks {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.create(compacted, 1, "dead")
			f.start(&Config{DeadLetterTopic: "dead"})
			breakChecks(f)
			for range 5 {
				time.Sleep(checkInterval)
				f.wantUnsafe("dead", "cleanup.policy")
			}
		})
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
		time.Sleep(3 * checkInterval)
		f.mustWrite(first, failed("x"))
		f.wantReports("retention.bytes=2000")
		if err := f.events.Faults().Err(); err != nil {
			t.Errorf("got the fault %v, want none for a limit that the brokers require", err)
		}
	})
}

package scenarios

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// Each event is one log record, with the group, member, generation, state change and cause. Failures are
// warnings.
func TestEventsAreLogged(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, 1)
		var log capture.Log
		r := startRun(t, cluster, func(cfg *member.Config) {
			cfg.Logger = slog.New(slog.NewJSONHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
			cfg.OnFailure = nil // which stops the member
			cfg.Attempts = 1
		}, member.Each(func(context.Context, *kgo.Record) error { return errors.New("no such order") }))
		if err := r.wait(t); err == nil {
			t.Fatal("Run returned nil, want the handler's failure")
		}
		shut(t, r.Member)
		type record struct {
			Msg, Level, Group, Member, From, State, Err, Reason, Assigned string
			Generation                                                    int32
		}
		logged := map[string][]record{}
		for decoder := json.NewDecoder(strings.NewReader(log.String())); decoder.More(); {
			var one record
			if err := decoder.Decode(&one); err != nil {
				t.Fatal(err)
			}
			logged[one.Msg] = append(logged[one.Msg], one)
		}
		for _, e := range r.events.All() {
			of := logged["group member "+string(e.Kind)]
			if len(of) == 0 {
				t.Errorf("got no log record for a %s event, want one", e.Kind)
				continue
			}
			one := of[0]
			logged["group member "+string(e.Kind)] = of[1:]
			if one.Group != "g" || one.Member != e.Member || one.Generation != e.Generation {
				t.Errorf("logged %+v, want the group, member and generation of %+v", one, e)
			}
			if e.From != e.State && (one.From != string(e.From) || one.State != string(e.State)) {
				t.Errorf("logged %+v, want the state change of %+v", one, e)
			}
			if graceful := errors.Is(e.Err, member.ErrClosed); graceful && one.Reason == "" || (e.Err != nil && !graceful) != (one.Err != "") {
				t.Errorf("logged %+v, want a reason for ErrClosed and err for other errors; the event is %+v", one, e)
			}
			if of := e.Kind == member.EventAssigned || e.Kind == member.EventRevoked; of && one.Assigned != "t[0]" || !of && one.Assigned != "" {
				t.Errorf("logged %+v, want partitions only for assigned and revoked events; the event is %+v", one, e)
			}
			want := "INFO"
			switch {
			case e.Kind == member.EventHandlerFailed:
				want = "WARN"
			case e.Kind == member.EventJoining && e.Member == "":
				want = "DEBUG"
			}
			if one.Level != want {
				t.Errorf("%s is logged at %s, want %s", e.Kind, one.Level, want)
			}
		}
	})
}

// An election's events are logged too, with the client ID and the timeouts that `groupctl group explain
// --events` reads.
func TestEventsOfElectionsAreLogged(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		var log capture.Log
		c := stand(t, cluster, member.ElectionConfig{
			Client:           []kgo.Opt{kgo.ClientID("me")},
			SessionTimeout:   30 * time.Second,
			RebalanceTimeout: 50 * time.Second,
			Logger:           slog.New(slog.NewJSONHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		})
		eventually(t, "the candidate leads", c.Leading)
		c.close(t)
		pending := c.events.All()
		for decoder := json.NewDecoder(strings.NewReader(log.String())); decoder.More(); pending = pending[1:] {
			var one struct {
				Msg, Group, Member, ClientID         string
				SessionTimeoutMs, RebalanceTimeoutMs int64
			}
			if err := decoder.Decode(&one); err != nil {
				t.Fatal(err)
			}
			if len(pending) == 0 {
				t.Fatalf("logged %+v, want no record after the last event", one)
			}
			e := pending[0]
			if one.Msg != "election "+string(e.Kind) || one.Group != "e" || one.Member != e.Member || one.ClientID != "me" {
				t.Errorf("logged %+v, want the kind, group and member of %+v, and the client ID", one, e)
			}
			if joins := e.Kind == member.EventJoining; joins && (one.SessionTimeoutMs != 30_000 || one.RebalanceTimeoutMs != 50_000) {
				t.Errorf("logged %+v, want timeouts of 30000 and 50000 ms for %+v", one, e)
			}
		}
		if len(pending) > 0 {
			t.Errorf("%d events were not logged, want none; the first is %+v", len(pending), pending[0])
		}
	})
}

// One join is one line, however many requests it takes, and no value is printed as a Go struct.
func TestTheTextLogIsReadable(t *testing.T) {
	text := func(log *capture.Log) *slog.Logger { return slog.New(slog.NewTextHandler(log, nil)) }
	members := func(more func(*member.Config)) func(*testing.T, *kafkatest.Cluster, *capture.Log) {
		return func(t *testing.T, cluster *kafkatest.Cluster, log *capture.Log) {
			r := startRun(t, cluster, func(cfg *member.Config) {
				cfg.Logger = text(log)
				more(cfg)
			}, member.Each(func(context.Context, *kgo.Record) error { return nil }))
			r.await(t, member.EventAssigned)
			shut(t, r.Member)
		}
	}
	for name, run := range map[string]func(*testing.T, *kafkatest.Cluster, *capture.Log){
		"a member":        members(func(*member.Config) {}),
		"a static member": members(func(cfg *member.Config) { cfg.Client = append(cfg.Client, kgo.InstanceID("pod-0")) }),
		"a KIP-848 member": members(func(cfg *member.Config) {
			cfg.GroupProtocol, cfg.Protocols = member.ConsumerProtocol, nil
		}),
		"a candidate": func(t *testing.T, cluster *kafkatest.Cluster, log *capture.Log) {
			c := stand(t, cluster, member.ElectionConfig{Logger: text(log)})
			eventually(t, "the candidate leads", c.Leading)
			c.close(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				var log capture.Log
				run(t, fakeCluster(t, 1), &log)
				if n := strings.Count(log.String(), " joining\""); n != 1 {
					t.Errorf("the log has %d joins, want 1:\n%s", n, log.String())
				}
				if strings.ContainsAny(log.String(), "{}") {
					t.Errorf("the log contains a Go struct, want plain values:\n%s", log.String())
				}
			})
		})
	}
}

func TestTheLogNamesNoPartitionOfATopicThatIsMissing(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		var log capture.Log
		var failures []member.Failure
		cfg := poisoned(&failures)
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		m := kafka.Start(cfg, rejectX)
		time.Sleep(time.Second)
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
		if text := log.String(); !strings.Contains(text, "topic=dead ") || strings.Contains(text, "partition=") {
			t.Errorf("got this log, want topic=dead without a partition:\n%s", text)
		}
	})
}

func panicInTheHandler(*kgo.Record) error { panic("no such order") }
func panicInBackoff(int) time.Duration    { panic("no pause") }

func TestPanicsAreLoggedWithTheirStacks(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, 1)
		var log capture.Log
		r := startRun(t, cluster, func(cfg *member.Config) {
			cfg.Logger = slog.New(slog.NewJSONHandler(&log, nil))
			cfg.Attempts, cfg.Backoff = 2, panicInBackoff
			cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.StopPartition }
		}, member.Each(func(_ context.Context, record *kgo.Record) error { return panicInTheHandler(record) }))
		r.await(t, member.EventPartitionStopped)
		shut(t, r.Member)
		stacks := map[string]string{}
		for decoder := json.NewDecoder(strings.NewReader(log.String())); decoder.More(); {
			var one struct{ Msg, Err, Stack string }
			if err := decoder.Decode(&one); err != nil {
				t.Fatal(err)
			}
			stacks[one.Msg] = one.Stack
			if panicked := strings.Contains(one.Err, "panicked"); panicked != (one.Stack != "") {
				t.Errorf("logged %+v, want a stack if and only if there was a panic", one)
			}
		}
		for message, in := range map[string]string{
			"group member handler-failed":               "panicInTheHandler",
			"group member partition-stopped":            "panicInTheHandler",
			"Backoff failed; using the default backoff": "panicInBackoff",
		} {
			if !strings.Contains(stacks[message], in) {
				t.Errorf("%q is logged with the stack %q, want %s in it", message, stacks[message], in)
			}
		}
	})
}

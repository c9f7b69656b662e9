package members

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/sideclient"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/transact"
)

var (
	topics = kfake.SeedTopics(1, "in", "out")
	// byName makes requests name their topics, so that topic IDs do not keep them out of the wrong cluster.
	byName  = kgo.MaxVersions(kversion.V3_9_0())
	errBusy = errors.New("the store is busy")
)

// seedIdle is longer than kgo keeps an unused connection, such as the one to its seed.
const seedIdle = 70 * time.Second

func configOn(f *kafkatest.Failover, opts ...kgo.Opt) member.Config {
	cfg := member.Config{Group: "g", Topics: []string{"in"}, Client: f.Client(append(opts, kgo.FetchMaxWait(5*time.Second))...)}
	cfg.Logger = slog.New(slog.DiscardHandler)
	return cfg
}

// runMember calls run until the test ends.
func runMember(t *testing.T, cfg member.Config, run func(context.Context, *member.Member) error) *member.Member {
	m, err := member.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = run(t.Context(), m) })
	t.Cleanup(running.Wait)
	return m
}

func each(handle func(context.Context, *kgo.Record) error) func(context.Context, *member.Member) error {
	return func(ctx context.Context, m *member.Member) error { return m.RunUntil(ctx, member.Each(handle)) }
}

func forward(ctx context.Context, m *member.Member) error {
	return transact.Run(ctx, m, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
		return []*kgo.Record{{Topic: "out", Value: r.Value}}, nil
	})
}

func send(t *testing.T, to *kafkatest.Cluster, value string) {
	t.Helper()
	if err := to.NewClient(t).ProduceSync(t.Context(), &kgo.Record{Topic: "in", Value: []byte(value)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func wantValues(t *testing.T, name string, in *kafkatest.Cluster, topic string, want ...string) {
	t.Helper()
	reader := in.NewClient(t, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer reader.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	var got []string
	for ctx.Err() == nil {
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q in the %s's topic %s, want %q", got, name, topic, want)
	}
}

func committedIn(c *kafkatest.Cluster) int64 { return c.GroupInfo("g").Commits["in"][0].Offset }

// moveClient lets one Metadata request fail in the source, which kgo repeats at its seed.
func moveClient(t *testing.T, f *kafkatest.Failover, client *kgo.Client) {
	t.Helper()
	f.Source.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, errBusy, true })
	_, err := client.Request(t.Context(), kgox.MetadataRequest())
	if got := kgox.ClusterID(client); got != "mirror" {
		t.Errorf("got a client in the cluster %q and the error %v, want one in the mirror", got, err)
	}
}

func TestFailoverMovesEveryProducerAlthoughTheSourceReturns(t *testing.T) {
	for name, c := range map[string]struct {
		topic     string
		configure func(*member.Config)
		run       func(context.Context, *member.Member) error
	}{
		"retries": {"in-g-retry-3600000", func(cfg *member.Config) { cfg.RetryDelays = []time.Duration{time.Hour} },
			each(func(context.Context, *kgo.Record) error { return errBusy })},
		"dead letters": {"out", func(cfg *member.Config) { cfg.DeadLetterTopic = "out" },
			each(func(context.Context, *kgo.Record) error { return member.Permanent(errBusy) })},
		"transactions": {"out", func(*member.Config) {}, forward},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				f := kafkatest.NewFailover(t, topics, kfake.SeedTopics(1, "in-g-retry-3600000"))
				cfg := configOn(f)
				c.configure(&cfg)
				runMember(t, cfg, c.run)
				send(t, f.Source, "early")
				time.Sleep(time.Minute)
				f.Switch()
				f.Source.Refuse()
				time.Sleep(2 * time.Minute)
				f.Source.Recover()

				send(t, f.Mirror, "late")
				time.Sleep(time.Minute)
				wantValues(t, "source", f.Source, c.topic, "early")
				wantValues(t, "mirror", f.Mirror, c.topic, "late")
			})
		})
	}
}

// The source's coordinator accepts commits until kgo's next heartbeat shows that the mirror does not know the member.
func TestFailoverDuringACallCommitsNothingInTheSource(t *testing.T) {
	for name, finish := range map[string]func(context.Context, *member.Member) error{
		"dead letter": func(context.Context, *member.Member) error { return member.Permanent(errBusy) },
		"output": func(ctx context.Context, m *member.Member) error {
			return m.Produce(ctx, &kgo.Record{Topic: "out", Value: []byte("early")})
		},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				f := kafkatest.NewFailover(t, topics)
				cfg := configOn(f, kgo.MaxVersions(kversion.V2_7_0())) // a changed topic ID usually prevents the commit too
				cfg.DeadLetterTopic = "out"
				moved := make(chan struct{})
				m := runMember(t, cfg, func(ctx context.Context, m *member.Member) error {
					return m.RunUntil(ctx, func(ctx context.Context, _ []*kgo.Record) error {
						<-moved
						return finish(ctx, m)
					})
				})
				time.Sleep(seedIdle)
				send(t, f.Source, "early")
				time.Sleep(1234 * time.Millisecond) // between two heartbeats

				f.Switch()
				moveClient(t, f, m.Client())
				close(moved)
				time.Sleep(time.Minute)
				wantValues(t, "source", f.Source, "out")
				if got := committedIn(f.Source); got != 0 {
					t.Errorf("got the commit %d in the source, which lacks the record's output, want 0", got)
				}
			})
		})
	}
}

func TestFailoverOfAWriterAloneFailsTheWrite(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		f := kafkatest.NewProxiedFailover(t, topics)
		user, err := kgo.NewClient(f.Client()...)
		if err != nil {
			t.Fatal(err)
		}
		defer user.Close()
		if _, err := user.Request(t.Context(), kgox.MetadataRequest()); err != nil {
			t.Fatal(err)
		}
		writer := sideclient.NewWriter(user)
		defer writer.Close()

		f.Switch()
		if written, err := writer.Write(t.Context(), &kgo.Record{Topic: "out"}); written > 0 || err == nil {
			t.Errorf("got %d written and the error %v from the mirror, want an error while the client is in the source", written, err)
		}
		f.Source.Refuse()
		f.Source.Recover()
		if _, err := user.Request(t.Context(), kgox.MetadataRequest()); err != nil {
			t.Fatal(err)
		}
		if _, err := writer.Write(t.Context(), &kgo.Record{Topic: "out"}); err != nil {
			t.Errorf("got %v after the client has moved too, want nil", err)
		}
	})
}

func TestFailoverOfATransactionalProducerAloneWritesNothing(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		f := kafkatest.NewProxiedFailover(t, topics)
		runMember(t, configOn(f, byName), forward)
		time.Sleep(10 * time.Second)

		f.Switch()
		f.Source.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.AddPartitionsToTxn}, Err: kerr.ProducerFenced, Count: -1})
		send(t, f.Source, "early")
		time.Sleep(time.Minute)
		wantValues(t, "mirror", f.Mirror, "out")
		if got := committedIn(f.Source); got != 0 {
			t.Errorf("got the commit %d in the source, which lacks the record's output, want 0", got)
		}
	})
}

func TestFailoverBehindAProxyMovesTheMembersOwnConnections(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		f := kafkatest.NewProxiedFailover(t, topics)
		var handled atomic.Int64
		m := runMember(t, configOn(f), each(func(context.Context, *kgo.Record) error {
			handled.Add(1)
			return nil
		}))
		send(t, f.Source, "early")
		time.Sleep(seedIdle)

		f.Switch()
		m.Client().ForceRebalance() // its new connection shows kgo that the address has changed (KIP-1242)
		send(t, f.Mirror, "late")
		time.Sleep(2 * time.Minute)
		if got := handled.Load(); got != 2 || committedIn(f.Mirror) != 1 {
			t.Errorf("got %d calls and the mirror's commit %d, want 2 and 1; health: %v", got, committedIn(f.Mirror), m.Health().Err)
		}
	})
}

// The mirror's log ends would move the positions of partitions that are committed in the source.
func TestFailoverOfASeedAloneYieldsNoMetadata(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		f := kafkatest.NewFailover(t, topics)
		client, err := kgo.NewClient(f.Client()...)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if _, err := client.Request(t.Context(), kgox.MetadataRequest()); err != nil {
			t.Fatal(err)
		}
		ch := channel.For(client, kgox.Settings{Group: "g", Session: 45 * time.Second})

		f.Switch()
		f.Source.Refuse()
		if resp, err := kgox.MetadataRequest("in").RequestWith(t.Context(), ch); err == nil {
			t.Errorf("got the metadata of the %s, want an error while the client is in the source", *resp.ClusterID)
		}
	})
}

// Old brokers do not check the cluster of a connection, so kgo's heartbeats and fetches would stay in the source.
func TestFailoverBehindAProxyMovesKgosOpenConnections(t *testing.T) {
	for _, delay := range []time.Duration{0, 1700 * time.Millisecond} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			f := kafkatest.NewProxiedFailover(t, topics)
			var handled atomic.Int64
			m := runMember(t, configOn(f, kgo.MaxVersions(kversion.V2_7_0())), each(func(context.Context, *kgo.Record) error {
				handled.Add(1)
				return nil
			}))
			send(t, f.Source, "early")
			time.Sleep(seedIdle + delay)

			f.Switch()
			time.Sleep(7 * time.Minute) // kgo refreshes its metadata on a new connection
			send(t, f.Source, "abandoned")
			send(t, f.Mirror, "late")
			time.Sleep(5 * time.Minute)
			if got, err := handled.Load(), m.Health().Err; got != 2 || err != nil {
				t.Errorf("got %d calls and the error %v, want 2 and none", got, err)
			}
		})
	}
}

func TestFailoverDoesNotJudgeAPositionByTheMirrorsLog(t *testing.T) {
	for _, delay := range []time.Duration{0, 1700 * time.Millisecond, 3300 * time.Millisecond} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			f := kafkatest.NewFailover(t, topics)
			for range 5 {
				send(t, f.Source, "early")
			}
			send(t, f.Mirror, "expired")
			if err := f.Mirror.DeleteRecords("in", 0, 1); err != nil {
				t.Fatal(err)
			}
			cfg := configOn(f)
			cfg.OnEvent = func(e member.Event) {
				if e.Kind == member.EventOutOfRange {
					t.Errorf("got the event %v, want none", e.Err)
				}
			}
			runMember(t, cfg, each(func(context.Context, *kgo.Record) error { return nil }))
			time.Sleep(seedIdle + delay)

			f.Switch()
			f.Source.Refuse()
			time.Sleep(2 * time.Minute)
			send(t, f.Mirror, "late")
			time.Sleep(20 * time.Second)
			if got := committedIn(f.Mirror); got != 2 {
				t.Errorf("got the commit %d in the mirror, want 2", got)
			}
		})
	}
}

package prom_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/plugin/kprom"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/plugin/prom"
)

// TestMetricsAreScraped scrapes a member over HTTP while it leads, lags and closes.
func TestMetricsAreScraped(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "t"))
		// Dialing takes time, as it does in production, so the client is attached before the first event that
		// needs the generation.
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			time.Sleep(time.Millisecond)
			return cluster.Dial(ctx, network, address)
		}
		registry := prometheus.NewRegistry()
		metrics, client := prom.New("g"), kprom.NewMetrics("kafka", kprom.Registerer(registry))
		registry.MustRegister(metrics)
		fail := errors.New("no")
		m, err := member.New(member.Config{
			Group: "g", Topics: []string{"t"},
			HooksConfig: member.HooksConfig{
				OnEvent:   metrics.Observe,
				Protocols: []member.Protocol{{Assignor: assign.New("failing", func(assign.Group) (assign.Plan, error) { return assign.Plan{}, fail })}},
			},
			Client: cluster.Client(kgo.WithHooks(client), kgo.Dialer(dial)),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close(context.Background())
		metrics.Watch(m)
		scraper := serve(t, promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.HTTPErrorOnError}))

		release := make(chan struct{})
		done := make(chan error, 1)
		go func() {
			done <- m.Run(context.Background(), func(context.Context, []*kgo.Record) error { <-release; return nil })
		}()
		for range 5 {
			if err := m.Client().ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		awaitSeries(t, scraper,
			`groupkit_leader{group="g"} 1`, `groupkit_term{group="g"} 1`, `groupkit_terms_total{group="g"} 1`, `groupkit_generation{group="g"} 1`,
			`groupkit_partitions_owned{group="g"} 2`, `groupkit_rebalances_total{cause="first",group="g"} 1`, `groupkit_fallbacks_total{group="g"} 1`,
			`groupkit_plan_duration_seconds_count{group="g"} 1`, `groupkit_plan_moves_total{group="g"} \d+`,
			`groupkit_lease_remaining_seconds{group="g"} (3\d|40)\.\d+`, // 45 s minus a tenth
			`groupkit_state{group="g",state="leading"} 1`, `groupkit_state{group="g",state="joining"} 0`,
			`groupkit_health{group="g",health="working"} 1`, `groupkit_health{group="g",health="idle"} 0`,
			`groupkit_handler_lag{group="g",partition="[01]",topic="t"} [1-5]`, `groupkit_handler_queued_records{group="g",partition="[01]",topic="t"} [1-5]`,
			`groupkit_handler_seconds{group="g",partition="[01]",topic="t"} [\d.e-]*[1-9]`,
			`groupkit_events_total{group="g",kind="planned"} 1`, `groupkit_events_total{group="g",kind="fallback"} 1`,
			// kprom's metrics for the same client.
			`kafka_connects_total{node_id="0"} [1-9]\d*`, `kafka_write_bytes_total{node_id="0"} [1-9].*`, `kafka_read_bytes_total{node_id="0"} [1-9].*`,
			`kafka_produce_bytes_total{node_id="0",topic="t"} [1-9].*`, `kafka_fetch_bytes_total{node_id="0",topic="t"} [1-9].*`,
			`kafka_buffered_fetch_records_total \d+`,
		)
		metrics.Observe(member.Event{Kind: member.EventOutOfRange, Records: 7})
		awaitSeries(t, scraper, `groupkit_missed_records_total{group="g"} 7`)
		close(release)
		awaitSeries(t, scraper, `groupkit_handler_lag{group="g",partition="0",topic="t"} 0`, `groupkit_handler_lag{group="g",partition="1",topic="t"} 0`, `groupkit_health{group="g",health="idle"} 1`)
		if err := m.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
		awaitSeries(t, scraper, `groupkit_leader{group="g"} 0`, `groupkit_term{group="g"} 0`, `groupkit_partitions_owned{group="g"} 0`, `groupkit_lease_remaining_seconds{group="g"} 0`,
			`groupkit_state{group="g",state="closed"} 1`, `groupkit_health{group="g",health="closed"} 1`)
	})
}

// serve serves handler on a virtual network, and returns a client for it.
func serve(t *testing.T, handler http.Handler) *http.Client {
	t.Helper()
	var network kfake.VirtualNetwork
	listener, err := network.Listen("tcp", "localhost:80")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	connections := &http.Transport{DialContext: network.DialContext}
	t.Cleanup(func() {
		connections.CloseIdleConnections()
		server.Close()
		<-served
	})
	return &http.Client{Transport: connections}
}

// awaitSeries waits until a scrape has a line for each pattern.
func awaitSeries(t *testing.T, client *http.Client, patterns ...string) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for {
		resp, err := client.Get("http://localhost/metrics")
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s (%v)", resp.Status, body, err)
		}
		var missing []string
		for _, p := range patterns {
			if !regexp.MustCompile(`(?m)^` + p + `$`).Match(body) {
				missing = append(missing, p)
			}
		}
		if len(missing) == 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the scrape lacks:\n%s\ngot:\n%s", strings.Join(missing, "\n"), body)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// The test replays the events of a leader whose group converts to server-side assignment (KIP-848) and back.
func TestAServerSideGroupHasNoLeader(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		metrics := prom.New("g")
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(metrics)
		scraper := serve(t, promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
		state := func(now member.State) (lines []string) {
			for _, s := range []member.State{member.StateLeading, member.StateResigning, member.StateFollowing, member.StateLeaderless} {
				value := 0
				if s == now {
					value = 1
				}
				lines = append(lines, fmt.Sprintf(`groupkit_state{group="g",state=%q} %d`, s, value))
			}
			return lines
		}

		metrics.Observe(member.Event{Kind: member.EventLeading, Generation: 3, From: member.StateFollowing, State: member.StateLeading})
		awaitSeries(t, scraper, append(state(member.StateLeading), `groupkit_leader{group="g"} 1`, `groupkit_term{group="g"} 3`)...)

		metrics.Observe(member.Event{Kind: member.EventResigned, Err: member.ErrLeaderless, From: member.StateLeading, State: member.StateResigning})
		awaitSeries(t, scraper, append(state(member.StateResigning), `groupkit_leader{group="g"} 0`, `groupkit_term{group="g"} 0`)...)
		metrics.Observe(member.Event{Kind: member.EventLeaderless, Err: member.ErrLeaderless, State: member.StateResigning})
		metrics.Observe(member.Event{Kind: member.EventLeadReturned, Err: member.ErrLeaderless, From: member.StateResigning, State: member.StateLeaderless})
		awaitSeries(t, scraper, append(state(member.StateLeaderless), `groupkit_leader{group="g"} 0`, `groupkit_term{group="g"} 0`,
			`groupkit_events_total{group="g",kind="leaderless"} 1`, `groupkit_terms_total{group="g"} 1`)...)

		metrics.Observe(member.Event{Kind: member.EventLeaderRestored, From: member.StateLeaderless, State: member.StateFollowing})
		awaitSeries(t, scraper, append(state(member.StateFollowing), `groupkit_leader{group="g"} 0`)...)
	})
}

// TestHooksAlone uses Observe without Watch.
func TestHooksAlone(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		metrics := prom.New("g")
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(metrics)
		metrics.Observe(member.Event{Kind: member.EventAssigned, Generation: 7, State: member.StateFollowing, Assigned: []assign.TopicPartitions{{Topic: "t", Partitions: []int32{1, 2}}}})
		scraper := serve(t, promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
		awaitSeries(t, scraper, `groupkit_partitions_owned{group="g"} 2`, `groupkit_generation{group="g"} 7`, `groupkit_rebalances_total{cause="follower",group="g"} 1`, `groupkit_state{group="g",state="following"} 1`)
	})
}

func TestRepeatedAssignmentIsNoRebalance(t *testing.T) {
	joining := member.Event{Kind: member.EventJoining}
	revoked := member.Event{Kind: member.EventRevoked}
	classic := member.Event{Kind: member.EventAssigned, Generation: 3, Protocol: "range"}
	serverSide := member.Event{Kind: member.EventAssigned, Generation: 3}
	for name, c := range map[string]struct {
		events []member.Event
		want   string
	}{
		"repeated":               {[]member.Event{joining, classic, revoked, classic}, "1"},
		"rejoined in one epoch":  {[]member.Event{joining, classic, revoked, joining, classic}, "2"},
		"assigned by the broker": {[]member.Event{joining, serverSide, revoked, serverSide}, "2"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				registry := prometheus.NewRegistry()
				metrics := prom.New("g")
				registry.MustRegister(metrics)
				for _, e := range c.events {
					metrics.Observe(e)
				}
				scraper := serve(t, promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
				awaitSeries(t, scraper, `groupkit_rebalances_total{cause="follower",group="g"} `+c.want)
			})
		})
	}
}

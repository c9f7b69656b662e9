package metrics_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/metrics"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/leaktest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }

// start runs an exporter until the test ends.
func start(t *testing.T, client *kgo.Client, options metrics.Options) *metrics.Exporter {
	t.Helper()
	exporter := metrics.New(client, options)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- exporter.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return exporter
}

// scrape returns the current values by series.
func scrape(t *testing.T, exporter *metrics.Exporter) map[string]float64 {
	t.Helper()
	answer := httptest.NewRecorder()
	exporter.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if answer.Code != http.StatusOK {
		t.Fatalf("got HTTP status %d, want 200", answer.Code)
	}
	values := map[string]float64{}
	for line := range strings.Lines(answer.Body.String()) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		at := strings.LastIndexByte(line, ' ')
		value, err := strconv.ParseFloat(strings.TrimSpace(line[at+1:]), 64)
		if err != nil {
			t.Fatalf("cannot parse %q: %v", line, err)
		}
		if _, twice := values[line[:at]]; twice {
			t.Fatalf("got the series %s twice, want it once", line[:at])
		}
		values[line[:at]] = value
	}
	return values
}

// await scrapes until a series has the wanted value, and returns that scrape.
func await(t *testing.T, exporter *metrics.Exporter, series string, want float64) map[string]float64 {
	t.Helper()
	var all map[string]float64
	for deadline := time.Now().Add(5 * time.Minute); time.Now().Before(deadline); time.Sleep(time.Second) {
		all = scrape(t, exporter)
		if got, known := all[series]; known && got == want {
			return all
		}
	}
	t.Fatalf("want %s = %v, got:\n%s", series, want, exporter.Text())
	return nil
}

// absent checks that a scrape has none of the series.
func absent(t *testing.T, exporter *metrics.Exporter, all map[string]float64, series ...string) {
	t.Helper()
	for _, one := range series {
		if value, has := all[one]; has {
			t.Errorf("got %s = %v, want no series for an unknown value:\n%s", one, value, exporter.Text())
		}
	}
}

// join starts a consumer that never commits.
func join(t *testing.T, fake *kafkatest.Cluster, group string, options ...kgo.Opt) (stop func()) {
	t.Helper()
	client := fake.NewClient(t, append([]kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit()}, options...)...)
	polling, cancel := context.WithCancel(context.Background())
	polled := make(chan struct{})
	go func() {
		defer close(polled)
		for polling.Err() == nil {
			client.PollFetches(polling)
		}
	}()
	stop = sync.OnceFunc(func() {
		cancel()
		<-polled
		client.Close()
	})
	t.Cleanup(stop)
	return stop
}

func produce(t *testing.T, fake *kafkatest.Cluster, records int) {
	t.Helper()
	client := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	for range records {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("x")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

func commit(t *testing.T, fake *kafkatest.Cluster, group string, at int64) {
	t.Helper()
	client := fake.NewClient(t)
	defer client.Close()
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, at, -1)
	if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), group, offsets); err != nil {
		t.Fatal(err)
	}
}

func newFake(t *testing.T, options ...kfake.Opt) *kafkatest.Cluster {
	t.Helper()
	return kafkatest.NewCluster(t, append([]kfake.Opt{kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, "__consumer_offsets")}, options...)...)
}

func TestAGroupWhoseLastMemberDiedKeepsItsGrowingLag(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 5)
		commit(t, fake, "billing", 2)
		stop := join(t, fake, "billing")
		exporter := start(t, fake.NewClient(t), metrics.Options{})
		all := await(t, exporter, `groupkit_group_members{group="billing"}`, 1)
		for series, want := range map[string]float64{
			`groupkit_group_lag{group="billing"}`:                                  3,
			`groupkit_partition_lag{group="billing",topic="orders",partition="0"}`: 3,
			`groupkit_group_unknown_partitions{group="billing",reason="failed"}`:   0,
			`groupkit_group_state{group="billing",state="Stable"}`:                 1,
			`groupkit_left_out{what="groups"}`:                                     0,
		} {
			if got, known := all[series]; !known || got != want {
				t.Errorf("%s is %v, want %v", series, got, want)
			}
		}
		time.Sleep(10 * time.Second) // the ages follow the lag
		if age := scrape(t, exporter)[`groupkit_group_age_seconds{group="billing"}`]; age <= 0 || age > 600 {
			t.Errorf("got age %vs, want a value in (0, 600]", age)
		}
		time.Sleep(time.Minute) // only changes after the first log read produce events
		stop()
		await(t, exporter, `groupkit_group_members{group="billing"}`, 0)
		await(t, exporter, `groupkit_group_members_left_total{group="billing"}`, 1)
		produce(t, fake, 4)
		all = await(t, exporter, `groupkit_group_lag{group="billing"}`, 7)
		if all[`groupkit_group_state{group="billing",state="Empty"}`] != 1 {
			t.Errorf("want the state Empty, got:\n%s", exporter.Text())
		}
	})
}

func TestFailedPollKeepsLastValues(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 5)
		commit(t, fake, "billing", 2)
		exporter := start(t, fake.NewClient(t, kgo.RetryTimeout(3*time.Second)), metrics.Options{})
		const lag, seen = `groupkit_group_lag{group="billing"}`, `groupkit_group_look_timestamp_seconds{group="billing"}`
		before := await(t, exporter, lag, 3)
		fake.Refuse(0, 1, 2)
		const failed = `groupkit_group_look_failed{group="billing",reason="BROKER_UNREACHABLE"}`
		after := await(t, exporter, failed, 1)
		if after[lag] != 3 || after[seen] < before[seen] || after[`groupkit_look_problems{part="groups",reason="BROKER_UNREACHABLE"}`] == 0 {
			t.Errorf("want the last lag and a BROKER_UNREACHABLE problem, got:\n%s", exporter.Text())
		}
		time.Sleep(10 * time.Minute)
		if err := exporter.Healthy(); err != nil {
			t.Errorf("Healthy returned %v during a broker outage, want nil", err)
		}
		if later := scrape(t, exporter); later[lag] != 3 || later[seen] != after[seen] {
			t.Errorf("want the lag and the poll timestamp unchanged, got:\n%s", exporter.Text())
		}
		fake.Recover()
		commit(t, fake, "billing", 4)
		if now := await(t, exporter, lag, 1); now[failed] != 0 || now[seen] <= after[seen] {
			t.Errorf("want no failure and a newer poll timestamp, got:\n%s", exporter.Text())
		}
	})
}

// The groups have no lag in one partition, and unknown values in the other.
func TestUnknownValuesAreNotZero(t *testing.T) {
	// commitBoth commits in both partitions. There are 5 records in the first, and none in the second.
	commitBoth := func(t *testing.T, fake *kafkatest.Cluster, group string, first, second int64) {
		t.Helper()
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 0, first, -1)
		offsets.AddOffset("orders", 1, second, -1)
		if err := kadm.NewClient(fake.NewClient(t)).CommitAllOffsets(t.Context(), group, offsets); err != nil {
			t.Fatal(err)
		}
	}
	t.Run("records may not be read", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t)
			produce(t, fake, 5)
			commitBoth(t, fake, "billing", 2, 0)
			fake.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				resp := req.ResponseKind().(*kmsg.FetchResponse)
				resp.ErrorCode = kerr.TopicAuthorizationFailed.Code
				return resp, nil, true
			})
			exporter := start(t, fake.NewClient(t), metrics.Options{})
			time.Sleep(time.Minute) // the ages follow the lag
			all := await(t, exporter, `groupkit_group_lag{group="billing"}`, 3)
			absent(t, exporter, all, `groupkit_group_age_seconds{group="billing"}`)
		})
	})
	t.Run("the topic was recreated", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t)
			commitBoth(t, fake, "billing", 500, 500)
			exporter := start(t, fake.NewClient(t), metrics.Options{})
			all := await(t, exporter, `groupkit_group_unknown_partitions{group="billing",reason="failed"}`, 2)
			absent(t, exporter, all, `groupkit_group_lag{group="billing"}`, `groupkit_group_age_seconds{group="billing"}`,
				`groupkit_partition_lag{group="billing",topic="orders",partition="0"}`)
		})
	})
	t.Run("one commit is past the end", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			const pastEnd, lag = `groupkit_group_look_failed{group="billing",reason="COMMITTED_BEYOND_END"}`, `groupkit_group_lag{group="billing"}`
			fake := newFake(t)
			produce(t, fake, 4)
			commitBoth(t, fake, "billing", 100, 0)
			exporter := start(t, fake.NewClient(t), metrics.Options{})
			absent(t, exporter, await(t, exporter, pastEnd, 1), lag)
			commit(t, fake, "billing", 4)
			absent(t, exporter, await(t, exporter, lag, 0), pastEnd)
		})
	})
	t.Run("the leader of a partition is down", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t)
			produce(t, fake, 5)
			const groups = 9 // enough to use every broker as a coordinator
			for n := range groups {
				commitBoth(t, fake, fmt.Sprintf("group-%d", n), 2, 0)
			}
			for partition := range int32(2) {
				if err := fake.MoveTopicPartition("orders", partition, partition); err != nil {
					t.Fatal(err)
				}
			}
			fake.Refuse(0)
			exporter := start(t, fake.NewClient(t), metrics.Options{})
			time.Sleep(2 * time.Minute)
			all, counted := scrape(t, exporter), 0
			for n := range groups {
				if all[fmt.Sprintf(`groupkit_group_unknown_partitions{group="group-%d",reason="failed"}`, n)] == 1 {
					counted++
				}
				absent(t, exporter, all, fmt.Sprintf(`groupkit_group_lag{group="group-%d"}`, n), fmt.Sprintf(`groupkit_group_age_seconds{group="group-%d"}`, n))
			}
			if counted == 0 {
				t.Errorf("want a group with an unknown partition, got:\n%s", exporter.Text())
			}
		})
	})
}

// New dead-letter records must not look like a stuck consumer group.
func TestTheProgressOfReplaysAndTransactionsHasNoSeries(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 5)
		const progress, other = "orders.replay-0123456789ab", "payments.replay-0123456789ab" // other is a real consumer of orders
		commit(t, fake, progress, 2)
		commit(t, fake, other, 2)
		commit(t, fake, "billing", 2)
		commit(t, fake, "billing.transact", 2)
		exporter := start(t, fake.NewClient(t), metrics.Options{})
		await(t, exporter, `groupkit_group_lag{group="`+other+`"}`, 3)
		if text := string(exporter.Text()); strings.Contains(text, progress) || strings.Contains(text, "billing.transact") {
			t.Errorf("want no series for %s or billing.transact, got:\n%s", progress, text)
		}
		exporter = start(t, fake.NewClient(t), metrics.Options{Groups: []string{progress}})
		await(t, exporter, `groupkit_group_lag{group="`+progress+`"}`, 3)
	})
}

func TestGroupsThatAreNotListedForAWhileStay(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 5)
		commit(t, fake, "billing", 2)
		exporter := start(t, fake.NewClient(t), metrics.Options{})
		const lag = `groupkit_group_lag{group="billing"}`
		await(t, exporter, lag, 3)
		// Respond like brokers that have just started.
		var loading atomic.Bool
		loading.Store(true)
		fake.ControlKey(int16(kmsg.ListGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			return req.ResponseKind(), nil, loading.Load()
		})
		fake.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
			for _, name := range req.(*kmsg.DescribeGroupsRequest).Groups {
				group := kmsg.NewDescribeGroupsResponseGroup()
				group.Group, group.ErrorCode = name, kerr.CoordinatorLoadInProgress.Code
				resp.Groups = append(resp.Groups, group)
			}
			return resp, nil, loading.Load()
		})
		await(t, exporter, `groupkit_group_look_failed{group="billing",reason="COORDINATOR_LOAD_IN_PROGRESS"}`, 1)
		time.Sleep(10 * time.Minute)
		if now := scrape(t, exporter); now[lag] != 3 {
			t.Errorf("want the lag to stay 3, got:\n%s", exporter.Text())
		}
		produce(t, fake, 1)
		loading.Store(false)
		await(t, exporter, lag, 4)
	})
}

func TestNamesOfGroupsAreText(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 1)
		for _, name := range hostile {
			commit(t, fake, name, 0)
		}
		exporter := start(t, fake.NewClient(t), metrics.Options{})
		all := await(t, exporter, `groupkit_group_lag{group="日本"}`, 1)
		if left := all[`groupkit_left_out{what="names"}`]; left != 2 {
			t.Errorf("got %v omitted names, want 2", left)
		}
		for _, label := range []string{`a\"} 1\n# TYPE x gauge\nx 2`, `back\\slash\\`, "\r\t{,}", "日本"} {
			if got, known := all[`groupkit_group_lag{group="`+label+`"}`]; !known || got != 1 {
				t.Errorf("group %q: got lag %v, want 1:\n%s", label, got, exporter.Text())
			}
		}
	})
}

// hostile are unusual group names. The last two are invalid in Prometheus.
var hostile = []string{"a\"} 1\n# TYPE x gauge\nx 2", `back\slash\`, "\r\t{,}", "日本", "zero\x00", "\xff\xfe"}

func TestMissingNamedGroupIsReported(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 5)
		commit(t, fake, "others", 0)
		exporter := start(t, fake.NewClient(t), metrics.Options{Groups: []string{"billing"}})
		all := await(t, exporter, `groupkit_group_look_failed{group="billing",reason="GROUP_NOT_FOUND"}`, 1)
		if _, has := all[`groupkit_group_lag{group="billing"}`]; has {
			t.Error("got a lag series for a missing group, want none")
		}
		commit(t, fake, "billing", 1)
		all = await(t, exporter, `groupkit_group_lag{group="billing"}`, 4)
		if strings.Contains(string(exporter.Text()), "others") || all[`groupkit_group_look_failed{group="billing",reason="GROUP_NOT_FOUND"}`] != 0 {
			t.Errorf("want only billing, without GROUP_NOT_FOUND, got:\n%s", exporter.Text())
		}
	})
}

func TestADeletedGroupHasNoSeries(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		commit(t, fake, "billing", 0)
		exporter := start(t, fake.NewClient(t), metrics.Options{})
		await(t, exporter, `groupkit_group_members{group="billing"}`, 0)
		if _, err := kadm.NewClient(fake.NewClient(t)).DeleteGroup(t.Context(), "billing"); err != nil {
			t.Fatal(err)
		}
		for deadline := time.Now().Add(5 * time.Minute); strings.Contains(string(exporter.Text()), "billing"); time.Sleep(time.Second) {
			if time.Now().After(deadline) {
				t.Fatalf("want no series for the deleted group, got:\n%s", exporter.Text())
			}
		}
	})
}

// Counts broker requests for 1,000 lagging groups under constant scraping.
func TestRequestRateIsLimited(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 3)
		const groups = 1000
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 0, 1, -1)
		admin := kadm.NewClient(fake.NewClient(t))
		for n := range groups {
			if err := admin.CommitAllOffsets(t.Context(), fmt.Sprintf("group-%d", n), offsets); err != nil {
				t.Fatal(err)
			}
		}
		stop := join(t, fake, "group-1")
		counter := &requestCounter{sent: map[int32][]time.Time{}}
		exporter := start(t, fake.NewClient(t, kgo.WithHooks(counter)), metrics.Options{MaxSeries: 100_000})
		all := await(t, exporter, `groupkit_group_members{group="group-1"}`, 1)
		lagging := 0
		for series, value := range all {
			if strings.HasPrefix(series, "groupkit_partition_lag{") && value == 2 {
				lagging++
			}
		}
		if lagging != groups {
			t.Errorf("got %d partitions with lag 2, want %d", lagging, groups)
		}
		stop()
		for range 20 {
			exporter.Text()
			time.Sleep(10 * time.Second)
		}
		counter.check(t, 2)
	})
}

// requestCounter records when requests were issued, except ApiVersions.
type requestCounter struct {
	mu   sync.Mutex
	sent map[int32][]time.Time
}

// OnBrokerWrite implements [kgo.HookBrokerWrite].
func (c *requestCounter) OnBrokerWrite(meta kgo.BrokerMetadata, key int16, _ int, waited, took time.Duration, err error) {
	if key == int16(kmsg.ApiVersions) || meta.NodeID < 0 || err != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent[meta.NodeID] = append(c.sent[meta.NodeID], time.Now().Add(-waited-took))
}

// check verifies the rate in every time window. It allows two extra requests:
// the one at the window's start, and the client's own metadata refresh.
func (c *requestCounter) check(t *testing.T, rate int) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.sent) != 3 {
		t.Errorf("got requests to %d brokers, want 3", len(c.sent))
	}
	for node, sent := range c.sent {
		slices.SortFunc(sent, time.Time.Compare)
		for _, window := range []time.Duration{2 * time.Second, 10 * time.Second, time.Minute} {
			most := 0
			for i, from := range sent {
				end, _ := slices.BinarySearchFunc(sent, from.Add(window), time.Time.Compare)
				most = max(most, end-i)
			}
			t.Logf("broker %d: %d requests in all, at most %d in any %v", node, len(sent), most, window)
			if allowed := rate*int(window.Seconds()) + 2; most > allowed {
				t.Errorf("broker %d got %d requests in %v, want at most %d", node, most, window, allowed)
			}
		}
	}
}

func TestSeriesAreBounded(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 9)
		for n := range 40 {
			commit(t, fake, fmt.Sprintf("group-%d", n), 9-int64(n%10))
		}
		exporter := start(t, fake.NewClient(t), metrics.Options{MaxSeries: 33 * 19})
		all := await(t, exporter, `groupkit_left_out{what="groups"}`, 7)
		if _, has := all[`groupkit_group_lag{group="group-9"}`]; !has || len(all) > 33*19+20 {
			t.Errorf("got %d series, want about MaxSeries, including group-9:\n%s", len(all), exporter.Text())
		}
	})
}

func TestInvalidGroupNameStopsRun(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		err := metrics.New(newFake(t).NewClient(t), metrics.Options{Groups: []string{"\xff"}}).Run(t.Context())
		if p, ok := err.(inspect.Problem); !ok || p.Code != inspect.CodeInvalidName {
			t.Errorf("got error %v, want INVALID_NAME", err)
		}
	})
}

// A signal is such a cause; see signal.NotifyContext.
func TestRunReturnsNilAfterACancellationWithACause(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		time.AfterFunc(time.Second, func() { cancel(errors.New("shutting down")) })
		exporter := metrics.New(newFake(t).NewClient(t), metrics.Options{})
		if err := exporter.Run(ctx); err != nil {
			t.Errorf("got error %v, want nil", err)
		}
	})
}

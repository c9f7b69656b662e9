package metrics_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/metrics"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestAgesDoNotDelayTheLag(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 5)
		commit(t, fake, "billing", 2)
		fake.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			return nil, nil, req.(*kmsg.FetchRequest).Topics[0].Topic == "orders" // no response
		})
		began := time.Now()
		exporter := start(t, fake.NewClient(t), metrics.Options{})
		for poll := range 4 {
			await(t, exporter, `groupkit_group_lag{group="billing"}`, float64(3+poll))
			if took, limit := time.Since(began), time.Duration(poll+1)*30*time.Second; took > limit {
				t.Fatalf("got the lag of poll %d after %v, want it within %v", poll, took, limit)
			}
			produce(t, fake, 1)
		}
		await(t, exporter, `groupkit_look_problems{part="age",reason="TIMEOUT"}`, 1)
	})
}

func TestAgesThatAreUnreadCountAsAProblem(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const unread, age = `groupkit_look_problems{part="age",reason="UNKNOWN_SERVER_ERROR"}`, `groupkit_group_age_seconds{group="billing"}`
		fake := newFake(t)
		produce(t, fake, 5)
		commit(t, fake, "billing", 2)
		fault := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "orders", Err: kerr.UnknownServerError, Count: -1})
		logger := logInto(t, func(log string) {
			if strings.Count(log, "cannot read the age") != 1 || strings.Contains(log, "READ") {
				t.Errorf("got the log %q, want one line with the real cause", log)
			}
		})
		exporter := start(t, fake.NewClient(t), metrics.Options{Logger: logger})
		absent(t, exporter, await(t, exporter, unread, 1), age)
		time.Sleep(time.Minute)
		fault.Remove()
		time.Sleep(time.Minute)
		if all := scrape(t, exporter); all[unread] != 0 || all[age] == 0 {
			t.Errorf("want an age and no problem, got:\n%s", exporter.Text())
		}
	})
}

// A gap would restart the timers of the alerts.
func TestAgesHaveNoGapWhileAGroupCommits(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 30)
		commit(t, fake, "billing", 0)
		exporter := start(t, fake.NewClient(t), metrics.Options{})
		time.Sleep(time.Minute)
		for offset := range int64(20) {
			commit(t, fake, "billing", offset)
			for range 10 {
				time.Sleep(500 * time.Millisecond)
				if all := scrape(t, exporter); all[`groupkit_group_age_seconds{group="billing"}`] == 0 || all[`groupkit_group_lost_in_seconds{group="billing"}`] == 0 {
					t.Fatalf("want an age and a time until loss, got:\n%s", exporter.Text())
				}
			}
		}
	})
}

func TestAgesOfExcludedGroupsAreNotRead(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 5)
		commit(t, fake, "billing", 2)
		fetches := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "orders", Observe: true, Count: -1})
		exporter := start(t, fake.NewClient(t), metrics.Options{Exclude: func(string) bool { return true }})
		time.Sleep(time.Minute)
		if left := scrape(t, exporter)[`groupkit_left_out{what="excluded"}`]; left != 1 || fetches.Hits() > 0 {
			t.Errorf("got %v excluded groups and %d fetches, want 1 and none", left, fetches.Hits())
		}
	})
}

func TestAgesAreDroppedWhenTheLagRefutesThem(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		produce(t, fake, 5)
		commit(t, fake, "rewound", 5)
		commit(t, fake, "caught-up", 1)
		time.Sleep(time.Hour)
		exporter := start(t, fake.NewClient(t), metrics.Options{})
		time.Sleep(50 * time.Second)
		fake.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			return nil, nil, req.(*kmsg.FetchRequest).Topics[0].Topic == "orders" // no response
		})
		commit(t, fake, "rewound", 0)
		commit(t, fake, "caught-up", 5)
		all := await(t, exporter, `groupkit_group_lag{group="rewound"}`, 5)
		absent(t, exporter, all, `groupkit_group_age_seconds{group="rewound"}`)
		if age, found := all[`groupkit_group_age_seconds{group="caught-up"}`]; !found || age != 0 {
			t.Errorf("got the age %v (found: %t) without any lag, want 0", age, found)
		}
	})
}

func TestAgesOfManyGroupsInOnePartitionShareFetches(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const groups = 70
		fake := newFake(t)
		producer := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
		var end int64
		advance := func() {
			for group := range groups {
				if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 16_000)}).FirstErr(); err != nil {
					t.Fatal(err)
				}
				commit(t, fake, fmt.Sprint("group-", group), end)
				end++
			}
		}
		advance()
		exporter := start(t, fake.NewClient(t), metrics.Options{})
		for range 5 {
			time.Sleep(30 * time.Second)
			advance()
		}
		text := string(exporter.Text())
		if ages := strings.Count(text, "\ngroupkit_group_age_seconds{"); ages != groups || scrape(t, exporter)[`groupkit_look_problems{part="age",reason="TIMEOUT"}`] > 0 {
			t.Errorf("got %d ages, want %d without a timeout", ages, groups)
		}
	})
}

package alerts

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/xtime"
)

// alertCase is one group of the matrix.
type alertCase struct {
	group string
	// fires is the alert that must fire, with further labels. No other may, except those that match
	// also.
	fires, labels, also string
	// symptom is an expression, with GROUP for the group's label, that shows why a healthy group could be
	// mistaken for an outage. It must hold at some time, so that silence proves something.
	symptom string
	// verdict is the first verdict of 'group explain'.
	verdict explain.Cause
	// start puts the group into its state. It returns the runbook's steps, given the verdict.
	start func(s *scene) (resolve func(explain.Verdict))
}

// keepsRebalancing is GroupKeepsRebalancing without its condition on the verdict.
const keepsRebalancing = `min_over_time(increase(groupkit_group_rebalances_total{GROUP}[15m])[5m:]) > 5`

var alertCases = []alertCase{
	{group: "crash-loop", fires: "PartitionStuck", also: "GroupLate|GroupKeepsRebalancing", verdict: explain.Stalled, start: func(s *scene) func(explain.Verdict) {
		s.commit(0)
		s.write(s.client(), 0, "poison")
		s.traffic()
		stop := s.background(func(ctx context.Context) {
			for ctx.Err() == nil {
				leave := s.consume(kgo.DisableAutoCommit())
				xtime.Sleep(ctx, 2*time.Second)
				leave()
				xtime.Sleep(ctx, 3*time.Second)
			}
		})
		return func(v explain.Verdict) {
			s.contains(v.Says, "crash loop")
			stop()
			s.run("group", "reset", s.group, "--topic", s.topic+":0", "--to", "1", "--execute")
			s.consume()
		}
	}},
	{group: "never-commits", fires: "PartitionStuck", verdict: explain.Stalled, start: func(s *scene) func(explain.Verdict) {
		s.traffic()
		leave := s.consume(kgo.DisableAutoCommit())
		return func(v explain.Verdict) {
			s.contains(v.Says, "never committed")
			leave()
			s.consume()
		}
	}},
	{group: "empty", fires: "GroupDead", verdict: explain.Empty, start: func(s *scene) func(explain.Verdict) {
		s.commit(0)
		s.write(s.client(), time.Hour, "a", "b", "c")
		return func(v explain.Verdict) {
			s.contains(v.Says, "Records have waited")
			s.consume()
		}
	}},
	{group: "lost", fires: "RecordsLost", verdict: explain.Empty, start: func(s *scene) func(explain.Verdict) {
		s.commit(1)
		s.write(s.client(), 0, "a", "b", "c", "d")
		deleted, err := kadm.NewClient(s.client()).DeleteRecords(s.t.Context(), s.offset(4))
		s.must(err)
		s.must(deleted.Error())
		return func(explain.Verdict) {
			s.contains(s.run("group", "describe", s.group, "--partitions"), "(committed 1, log start 4)")
			s.run("group", "reset", s.group, "--by", "0", "--execute")
		}
	}},
	{group: "blocked", fires: "TransactionBlocksGroup", labels: `,transaction="payments-1"`, verdict: explain.OpenTransaction, start: func(s *scene) func(explain.Verdict) {
		s.commit(0)
		s.write(s.transaction("payments-1"), 0, "open")
		s.traffic()
		s.consume()
		return func(v explain.Verdict) {
			s.contains(v.Do, `"payments-1"`)
			s.contains(s.run("group", "describe", s.group), `the transaction "payments-1"`)
			s.transaction("payments-1") // the producer restarts
		}
	}},
	{group: "unsubscribed", fires: "TopicUnsubscribed", verdict: explain.Fine, start: func(s *scene) func(explain.Verdict) {
		s.commit(0)
		s.write(s.client(), time.Hour, "a", "b", "c")
		s.consume(kgo.ConsumeTopics(harness.NewTopic(s.t, s.c, 1)))
		return func(explain.Verdict) { s.runPrinted(s.run("group", "describe", s.group)) }
	}},
	{group: "unowned", fires: "PartitionsUnowned", verdict: explain.UnownedPartitions, start: func(s *scene) func(explain.Verdict) {
		s.write(s.client(), 0, "a")
		leave := s.consume(kgo.MetadataMaxAge(time.Hour)) // it does not notice new partitions
		harness.Eventually(s.t, "the member commits", func() (bool, string) { return harness.CommittedSum(s.t, s.c, s.group) > 0, "" })
		s.writeToNewPartition()
		return func(explain.Verdict) {
			leave()
			s.consume()
		}
	}},

	{group: "transactional", symptom: `min_over_time(groupkit_group_lag{GROUP}[10m]) > 0 and groupkit_group_members > 0`, verdict: explain.Fine, start: func(s *scene) func(explain.Verdict) {
		producer := s.transaction("transactional")
		s.write(producer, time.Hour, "a")
		s.must(producer.EndTransaction(s.t.Context(), kgo.TryCommit))
		s.commit(1) // before the marker, as librdkafka does
		s.consume(kgo.DisableAutoCommit())
		return nil
	}},
	{group: "share", symptom: `groupkit_group_members{GROUP} > 0 and increase(groupkit_group_progress_total[10m]) == 0`, verdict: explain.Fine, start: func(s *scene) func(explain.Verdict) {
		harness.SetGroupConfig(s.t, s.c, s.group, "share.auto.offset.reset", "earliest")
		s.write(s.client(), time.Hour, "a", "b", "c")
		client := s.client(kgo.ShareGroup(s.group), kgo.ConsumeTopics(s.topic))
		s.background(func(ctx context.Context) {
			for ctx.Err() == nil {
				client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { r.Ack(kgo.AckAccept) })
			}
		})
		harness.AwaitLag(s.t, s.c, s.group, s.topic, map[int32]int64{0: 0})
		return nil
	}},
	// It trails by a growing number of records.
	{group: "self-assigning", symptom: `groupkit_group_members{GROUP} == 0 and delta(groupkit_group_lag[10m]) > 0`, verdict: explain.Fine, start: func(s *scene) func(explain.Verdict) {
		s.commit(0)
		client := s.client()
		s.background(func(ctx context.Context) {
			for written, batch := 0, 1; ctx.Err() == nil; written, batch = written+batch, batch+1 {
				s.write(client, 0, make([]string, batch)...)
				s.must(kadm.NewClient(client).CommitAllOffsets(ctx, s.group, s.offset(int64(written))))
				xtime.Sleep(ctx, 1500*time.Millisecond)
			}
		})
		return nil
	}},
	{group: "deploy", symptom: keepsRebalancing, verdict: explain.RollingRestart, start: func(s *scene) func(explain.Verdict) {
		s.traffic()
		var leave [4]func()
		for i := range leave {
			leave[i] = s.consume(kgo.ClientID(fmt.Sprint("pod-", i)))
		}
		s.onceRecorded(func(ctx context.Context) {
			for i := range leave {
				leave[i]()
				xtime.Sleep(ctx, 1500*time.Millisecond)
				s.consume(kgo.ClientID(fmt.Sprint("pod-", i)))
				xtime.Sleep(ctx, 1500*time.Millisecond)
			}
		})
		return nil
	}},
	{group: "live-resets", symptom: keepsRebalancing, verdict: explain.LiveReset, start: func(s *scene) func(explain.Verdict) {
		s.write(s.client(), 0, "a", "b")
		s.traffic()
		harness.StartHandler(s.t, s.c, s.group, s.topic, s.group, nil, func(context.Context, *kgo.Record) error { return nil })
		harness.Eventually(s.t, "the member commits", func() (bool, string) { return harness.CommittedSum(s.t, s.c, s.group) > 0, "" })
		s.onceRecorded(func(ctx context.Context) {
			for range 4 {
				s.run("group", "reset", s.group, "--by", "-1", "--live", "--execute")
				xtime.Sleep(ctx, time.Second)
			}
		})
		return nil
	}},
	{group: "auto-balance", symptom: `increase(groupkit_group_rebalances_total{GROUP}[15m]) > 0`, verdict: explain.Fine, start: func(s *scene) func(explain.Verdict) {
		s.overloadOneMember()
		return nil
	}},
	{group: "debug-1", verdict: explain.Empty, start: func(s *scene) func(explain.Verdict) { // excluded
		s.commit(0)
		s.write(s.client(), time.Hour, "a", "b", "c")
		return nil
	}},
}

// The shipped rules evaluate the exporter's output for groups in an outage and for healthy ones.
// Then the runbook's steps must end each alert.
func TestAlertMatrix(t *testing.T) {
	cluster.Full(t) // not parallel, because the rules see every delay twenty times as long
	c := cluster.Start(t, cluster.WithNodes(1), cluster.WithPatience())
	ctl, recorded := harness.BuildGroupctl(t, c), make(chan struct{})
	var activity sync.WaitGroup
	resolve := map[string]func(explain.Verdict){}
	for _, test := range alertCases {
		s := &scene{t: t, c: c, ctl: ctl, group: test.group, topic: harness.NewTopic(t, c, 1), recorded: recorded, activity: &activity}
		resolve[test.group] = test.start(s)
	}
	stallAfter := (time.Minute / compression).String()
	r := startRecording(t, ctl, "--every", "1s", "--rate", "100", "--stall-after", stallAfter, "--exclude", "debug-.*")
	positive := func(v float64) bool { return v > 0 }
	r.await(t, `groupkit_group_stalled_partitions{group="never-commits"}`, "positive", positive)
	close(recorded)
	activity.Wait()
	for group, verdict := range map[string]explain.Cause{"deploy": explain.RollingRestart, "live-resets": explain.LiveReset} {
		r.await(t, fmt.Sprintf("groupkit_group_verdict{group=%q,verdict=%q}", group, verdict), "1", positive)
		r.await(t, fmt.Sprintf("groupkit_group_rebalances_total{group=%q}", group), "enough to page", func(v float64) bool { return v > 5 })
	}
	r.awaitRuleTime(t, 8*time.Minute)

	outage := r.now()
	for _, test := range alertCases {
		var d explain.Diagnosis
		ctl.Run(t, 0, &d, "group", "explain", test.group, "--for", "1ms", "--stall-after", "10s")
		v := d.Verdicts[0]
		t.Logf("%s: %s (%s): %s %s", test.group, v.Cause, v.Sure, v.Says, v.Do)
		if v.Cause != test.verdict {
			t.Fatalf("%s: got verdicts %+v, want %s first", test.group, d.Verdicts, test.verdict)
		}
		if test.fires == "" && slices.ContainsFunc(d.Verdicts, func(v explain.Verdict) bool { return v.Cause != test.verdict && v.Cause != explain.Fine }) {
			t.Errorf("%s: got verdicts %+v, want only %s or fine", test.group, d.Verdicts, test.verdict)
		}
		if resolve[test.group] != nil {
			resolve[test.group](v)
		}
	}
	for _, test := range alertCases {
		for _, metric := range []string{"stalled_partitions", "lost_records", "unowned_records", "age_seconds"} {
			r.await(t, fmt.Sprintf("groupkit_group_%s{group=%q}", metric, test.group), "0", func(v float64) bool { return v == 0 || metric == "age_seconds" && v < 5 })
		}
	}
	r.awaitRuleTime(t, 2*time.Minute)

	end := r.now()
	fired := func(labels string) string { return `count_over_time(ALERTS{alertstate="firing",` + labels + `}[1d])` }
	expectations := []expectation{{fired(`alertname="GroupsNotSeen"`), end, false}}
	for _, test := range alertCases {
		group := fmt.Sprintf("group=%q", test.group)
		if test.symptom != "" {
			symptom := strings.ReplaceAll(test.symptom, "GROUP", group)
			expectations = append(expectations, expectation{"count_over_time((" + symptom + ")[1h:])", end, true})
		}
		if test.fires == "" {
			expectations = append(expectations, expectation{fired(group), end, false})
			continue
		}
		alert := fmt.Sprintf("%s,alertname=%q", group, test.fires)
		firing := `ALERTS{alertstate="firing",` + alert + test.labels + `}`
		expectations = append(expectations, expectation{firing, outage, true}, expectation{firing, end, false})
		others := fmt.Sprintf(`%s,alertname!~"%s|%s"`, group, test.fires, test.also)
		expectations = append(expectations, expectation{fired(others), end, false})
	}
	r.check(t, expectations)
}

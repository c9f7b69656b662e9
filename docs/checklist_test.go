package docs

import (
	"context"
	"errors"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// checklistConfig is the configuration of the production checklist, without its brokers and metrics.
func checklistConfig() member.Config {
	return member.Config{
		Group:           "billing",
		Topics:          []string{"orders"},
		DeadLetterTopic: "orders.dead",
	}
}

func TestChecklistConfigIsThatOfThePage(t *testing.T) {
	source, err := os.ReadFile("checklist_test.go")
	if err != nil {
		t.Fatal(err)
	}
	fields := regexp.MustCompile(`(?s)member\.Config\{\n(.*?)(?:HooksConfig:|OnEvent:|\n\t\}\n)`)
	words := func(text string) string {
		found := fields.FindStringSubmatch(text)
		if found == nil || !strings.Contains(found[1], "DeadLetterTopic:") {
			t.Fatal("got no member.Config with DeadLetterTopic, want one")
		}
		return strings.Join(strings.Fields(found[1]), " ")
	}
	if got, want := words(string(source)), words(pages(t)["docs/start/production-checklist.md"]); got != want {
		t.Errorf("checklistConfig has\n%s\nwant the page's\n%s", got, want)
	}
}

// 50 records arrive each second. The database is down for three minutes, and one record in 1,000 is bad.
func TestChecklistConfigSurvivesAnOutage(t *testing.T) {
	const rate, seconds, partitions, keys = 50, 220, 4, 400
	isBad := func(n int) bool { return n%1000 == 500 }
	for name, order := range map[string]member.Order{"ByPartition": member.ByPartition, "ByKey": member.ByKey} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("orders", partitions)
				kafka.CreateTopic("orders.dead", 1)
				down, up := time.Now().Add(20*time.Second), time.Now().Add(200*time.Second)
				cfg := checklistConfig()
				cfg.Order = order
				m := kafka.Start(cfg, member.Each(func(_ context.Context, r *kgo.Record) error {
					if isBad(numberOf(r)) {
						return member.Permanent(errors.New("invalid order"))
					}
					if now := time.Now(); now.After(down) && now.Before(up) {
						return errors.New("the database is down")
					}
					return nil
				}))
				for second := range seconds {
					var records []*kgo.Record
					for n := second * rate; n < (second+1)*rate; n++ {
						records = append(records, &kgo.Record{Topic: "orders", Partition: int32(n % partitions), Key: []byte(strconv.Itoa(n % keys)), Value: []byte(strconv.Itoa(n))})
					}
					kafka.ProduceRecords(records...)
					time.Sleep(time.Second)
				}
				m.WaitCommitted()

				const bad = rate * seconds / 1000
				dead := kafka.Records("orders.dead")
				if len(dead) != bad {
					t.Fatalf("got %d dead-letter records, want the %d bad records", len(dead), bad)
				}
				for _, r := range dead {
					if !isBad(numberOf(r)) {
						t.Errorf("the good record %s was dead-lettered, want only bad ones", r.Value)
					}
				}
				handled, last := m.Handled(), map[string]int{}
				if len(handled) != rate*seconds-bad {
					t.Errorf("handled %d records, want %d", len(handled), rate*seconds-bad)
				}
				for _, r := range handled {
					if before, seen := last[string(r.Key)]; seen && numberOf(r) <= before {
						t.Fatalf("handled record %s after %d, want each key in order and no repeats", r.Value, before)
					}
					last[string(r.Key)] = numberOf(r)
				}
				failures := 0
				for _, e := range m.Events() {
					if e.Kind == member.EventHandlerFailed && !errors.Is(e.Err, member.ErrPermanent) {
						failures++
					}
				}
				if health := m.Health(); failures == 0 || !health.Ready() {
					t.Errorf("got %d failures and then health %s, want failures during the outage and a ready member after it", failures, health)
				}
			})
		})
	}
}

func numberOf(r *kgo.Record) int {
	n, _ := strconv.Atoi(string(r.Value))
	return n
}

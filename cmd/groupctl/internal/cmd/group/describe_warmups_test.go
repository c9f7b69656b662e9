package group

import (
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
)

func TestWarmUpsShowTheirOwnerAndStart(t *testing.T) {
	orders := func(partitions ...int32) []inspect.TopicPartitions {
		return []inspect.TopicPartitions{{Topic: "orders", Partitions: partitions}}
	}
	reported := time.Date(2020, 1, 1, 10, 0, 0, 0, time.UTC)
	g := inspect.Group{Group: "g", Since: new(reported.Add(time.Minute)), Members: []inspect.Member{
		{ID: "a", Owned: orders(0, 1, 2)},
		{ID: "b", Owned: orders(3, 4)},
		{ID: "c", WarmUps: []inspect.WarmUp{{Partitions: orders(1, 2), Since: &reported}, {Partitions: orders(4)}}},
	}}
	var b strings.Builder
	err := output.WriteTable(&b, false, func(t *output.Table) { warmUpTable(t, groupRows(t, false), []inspect.Group{g}, output.Name) })
	want := `WARMING-UP  FROM  SINCE                 PARTITIONS
c           a     2020-01-01T10:00:00Z  orders[1-2]
c           b     2020-01-01T10:01:00Z  orders[4]
`
	if got := strings.TrimPrefix(b.String(), "\n"); err != nil || got != want {
		t.Errorf("got error %v and\n%s\nwant\n%s", err, got, want)
	}
}

package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// The second candidate takes over, while the first remains Kafka's group leader.
func TestDescribeShowsTheElectedMember(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		candidate := func(payload string, priority int32) *member.Election {
			election, err := member.Elect("reports", member.ElectionConfig{
				Client:  fake.Client(kgo.ClientID(payload)),
				Payload: []byte(payload), Priority: priority,
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = election.Close(context.Background()) })
			return election
		}
		first := candidate("first", 0)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if _, err := first.WaitLeader(ctx); err != nil {
			t.Fatal(err)
		}
		second := candidate("second", 1)
		for leader := range second.Leaders(ctx) {
			if string(leader.Payload) == "second" {
				break
			}
		}
		if ctx.Err() != nil {
			t.Fatal("the second candidate does not take over")
		}

		result := fake.run(t, "group", "describe", "reports")
		lines := strings.Split(result.stdout, "\n")
		if result.code != exit.OK || len(lines) < 6 || !strings.HasSuffix(lines[0], "PAYLOAD") || !strings.Contains(lines[0], "ELECTED") || !strings.HasSuffix(lines[1], "second") {
			t.Fatalf("%+v", result)
		}
		head, rows := strings.Fields(lines[3]), [][]string{strings.Fields(lines[4]), strings.Fields(lines[5])}
		if strings.Join(head, " ") != "MEMBER ELECTED PRIORITY PAYLOAD HOST" {
			t.Errorf("%q", head)
		}
		for i, want := range []string{"no 0 first", "yes 1 second"} {
			if got := strings.Join(rows[i][1:4], " "); got != want {
				t.Errorf("%q, want %q in\n%s", got, want, result.stdout)
			}
		}
		wide := fake.run(t, "-o", "wide", "group", "describe", "reports", "workers")
		if wide.code != exit.OK || !strings.Contains(wide.stdout, "COUNTS") || !strings.Contains(wide.stdout, "LEADS") || !strings.Contains(wide.stdout, "CANDIDATE") || !strings.Contains(wide.stdout, "orders[0-1]") {
			t.Errorf("%+v", wide)
		}
		result = fake.run(t, "-o", "json", "group", "describe", "reports")
		var answer struct{ Data []inspect.Group }
		if err := json.Unmarshal([]byte(result.stdout), &answer); err != nil || result.code != exit.OK {
			t.Fatalf("%v: %+v", err, result)
		}
		got, err := json.MarshalIndent(shape(parse(t, result.stdout).Data), "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		golden := filepath.Join("testdata", "group-describe-election.shape.json")
		if *update {
			if err := os.WriteFile(golden, append(got, '\n'), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want, err := os.ReadFile(golden); err != nil || string(want) != string(got)+"\n" {
			t.Errorf("%v: the shape changed from\n%s\nto\n%s", err, want, got)
		}
		leader, _ := second.Leader()
		if g := answer.Data[0]; *g.Elected.Member != leader.Member || g.Elected.Ballot != leader.Fence.Number || *g.Elected.PayloadText != "second" || string(g.Elected.Payload) != "second" || g.Elected.Priority != 1 {
			t.Errorf("%+v, want %+v", g.Elected, leader)
		}
	})
}

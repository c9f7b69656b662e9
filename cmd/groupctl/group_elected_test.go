package main

import (
	"context"
	"encoding/json"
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
			t.Fatalf("got %v, want the second candidate to take over", ctx.Err())
		}

		result := fake.run(t, "group", "describe", "reports")
		lines := strings.Split(result.stdout, "\n")
		if result.code != exit.OK || len(lines) < 6 || !strings.HasSuffix(lines[0], "PAYLOAD") || !strings.Contains(lines[0], "ELECTED") || !strings.HasSuffix(lines[1], "second") {
			t.Fatalf("want exit code 0 and the second candidate's payload under ELECTED and PAYLOAD, got %v", result)
		}
		head, rows := strings.Fields(lines[3]), [][]string{strings.Fields(lines[4]), strings.Fields(lines[5])}
		if strings.Join(head, " ") != "MEMBER ELECTED PRIORITY PAYLOAD HOST" {
			t.Errorf("got headings %q, want MEMBER ELECTED PRIORITY PAYLOAD HOST", head)
		}
		for i, want := range []string{"no 0 first", "yes 1 second"} {
			if got := strings.Join(rows[i][1:4], " "); got != want {
				t.Errorf("got %q, want %q in\n%s", got, want, result.stdout)
			}
		}
		wide := fake.run(t, "-o", "wide", "group", "describe", "reports", "workers")
		wide.wantCode(exit.OK).wantStdout("COUNTS").wantStdout("LEADS").wantStdout("CANDIDATE").wantStdout("orders[0-1]")
		result = fake.run(t, "-o", "json", "group", "describe", "reports")
		var answer struct{ Data []inspect.Group }
		if err := json.Unmarshal([]byte(result.stdout), &answer); err != nil || result.code != exit.OK {
			t.Fatalf("want exit code 0 and valid JSON, got error %v and %v", err, result)
		}
		wantShape(t, "group-describe-election", shape(parse(t, result.stdout).Data))
		leader, _ := second.Leader()
		if g := answer.Data[0]; *g.Elected.Member != leader.Member || g.Elected.Ballot != leader.Fence.Number || *g.Elected.PayloadText != "second" || string(g.Elected.Payload) != "second" || g.Elected.Priority != 1 {
			t.Errorf("got %+v, want %+v", g.Elected, leader)
		}
	})
}

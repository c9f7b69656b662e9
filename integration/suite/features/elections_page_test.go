package integration

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

const electionsPage = "../docs/groupctl/leaders.md"

// checkManual compares a block of the manual with groupctl's output. The first lines must match,
// except for numbers. With GROUPKIT_DOCS=1 it rewrites the block instead.
func checkManual(t *testing.T, block, command, output string) {
	t.Helper()
	page, err := os.ReadFile(electionsPage)
	if err != nil {
		t.Fatal(err)
	}
	begin := "<!-- seen: " + block + " -->\n```console\n"
	before, rest, found := strings.Cut(string(page), begin)
	content, after, closed := strings.Cut(rest, "```\n")
	if !found || !closed {
		t.Fatalf("the page on elections has no block %q", block)
	}
	fresh := "$ groupctl " + command + "\n" + output
	if os.Getenv("GROUPKIT_DOCS") == "1" {
		if err := os.WriteFile(electionsPage, []byte(before+begin+fresh+"```\n"+after), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	head := func(text string) string {
		_, output, _ := strings.Cut(text, "\n")
		line, _, _ := strings.Cut(output, "\n")
		return strings.Join(strings.Fields(regexp.MustCompile(`[0-9.:]+`).ReplaceAllString(line, "0")), " ")
	}
	if head(content) != head(fresh) {
		t.Errorf("%s shows %q as\n%s\nwant\n%s\nrun the test with GROUPKIT_DOCS=1", electionsPage, block, content, fresh)
	}
}

// checkManual runs groupctl until it succeeds, and checks its output against the manual.
func (g groupctl) checkManual(t *testing.T, block string, args ...string) {
	t.Helper()
	var out string
	harness.Eventually(t, "groupctl "+strings.Join(args, " ")+" succeeds", func() (bool, string) {
		var err error
		out, err = g.try(t, args...)
		return err == nil, out
	})
	checkManual(t, block, "-b localhost:9092 "+strings.Join(args, " "), out)
}

// electionsAreDocumented triggers all four elections, with the failure of one broker and the
// departure of one member.
func electionsAreDocumented(t *testing.T, c *cluster.Cluster) {
	if os.Getenv("GROUPKIT_DOCS") != "1" {
		cluster.Full(t) // TestSmoke and the rest of TestElections cover each failover
	}
	g := buildGroupctl(t, c)
	in := inspect.New(harness.NewClient(t, c), inspect.CreateInternalTopics())
	controller := *controllerOf(t, in, func(inspect.Controller) bool { return true }, harness.Patience).Node
	second, third := controller%3+1, (controller+1)%3+1
	createPlacedTopic(t, c, "orders", [][]int32{{controller, second, third}, {second, third, controller}, {third, controller, second}})
	group := harness.GroupAt(t, c, controller, "billing", "invoices", "shipping", "accounting", "mailing", "search", "audit", "reports")
	startReader(t, c, group, "orders", kgo.ClientID("worker-a"))
	harness.WaitStable(t, c, group, "orders", 1, 3)
	other := startReader(t, c, group, "orders", kgo.ClientID("worker-b"))
	harness.WaitStable(t, c, group, "orders", 2, 3)
	leadersOf(t, in, "orders", func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool { return p.NotPreferred() || len(p.ISR) != 3 })
	})

	g.checkManual(t, "coordinator", "group", "coordinator", group)
	g.checkManual(t, "group", "group", "describe", group)

	restart := kill(t, c, controller)
	awaitNextController(t, c, controller)
	leadersOf(t, in, "orders", func(rows []inspect.Partition) bool {
		return rows[0].Leader != nil && *rows[0].Leader == second && len(rows[0].ISR) == 2
	})
	g.checkManual(t, "controller after", "cluster", "controller")
	g.checkManual(t, "leaders after", "topic", "leaders", "orders")

	restart()
	leadersOf(t, in, "orders", func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool { return len(p.ISR) != 3 })
	})
	g.checkManual(t, "elect", "elect", "preferred", "orders:0")
	other.leave()
}

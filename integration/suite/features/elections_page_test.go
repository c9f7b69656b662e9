package features

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// checkManualCommand runs groupctl until it succeeds, and checks its output against the manual.
func checkManualCommand(t *testing.T, g harness.Groupctl, block string, args ...string) {
	t.Helper()
	var out string
	harness.Eventually(t, "groupctl "+strings.Join(args, " ")+" succeeds", func() (bool, string) {
		var err error
		out, err = g.Try(t, args...)
		return err == nil, out
	})
	harness.CheckManual(t, block, "-b localhost:9092 "+strings.Join(args, " "), out)
}

// electionsAreDocumented triggers all four elections, with the failure of one broker and the
// departure of one member.
func electionsAreDocumented(t *testing.T, c *cluster.Cluster) {
	if os.Getenv("GROUPKIT_DOCS") != "1" {
		cluster.Full(t) // TestSmoke and the rest of TestElections cover each failover
	}
	g := harness.BuildGroupctl(t, c)
	in := inspect.New(harness.NewClient(t, c), inspect.CreateInternalTopics())
	controller := *harness.ControllerOf(t, in, func(inspect.Controller) bool { return true }, harness.Patience).Node
	second, third := controller%3+1, (controller+1)%3+1
	harness.CreatePlacedTopic(t, c, "orders", [][]int32{{controller, second, third}, {second, third, controller}, {third, controller, second}})
	group := harness.GroupAt(t, c, controller, "billing", "invoices", "shipping", "accounting", "mailing", "search", "audit", "reports")
	harness.StartReader(t, c, group, "orders", kgo.ClientID("worker-a"))
	harness.WaitStable(t, c, group, "orders", 1, 3)
	other := harness.StartReader(t, c, group, "orders", kgo.ClientID("worker-b"))
	harness.WaitStable(t, c, group, "orders", 2, 3)
	harness.LeadersOf(t, in, "orders", func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool { return p.NotPreferred() || len(p.ISR) != 3 })
	})

	checkManualCommand(t, g, "coordinator", "group", "coordinator", group)
	checkManualCommand(t, g, "group", "group", "describe", group)

	restart := harness.Kill(t, c, controller)
	harness.AwaitNextController(t, c, controller)
	harness.LeadersOf(t, in, "orders", func(rows []inspect.Partition) bool {
		return rows[0].Leader != nil && *rows[0].Leader == second && len(rows[0].ISR) == 2
	})
	checkManualCommand(t, g, "controller after", "cluster", "controller")
	checkManualCommand(t, g, "leaders after", "topic", "leaders", "orders")

	restart()
	harness.LeadersOf(t, in, "orders", func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool { return len(p.ISR) != 3 })
	})
	checkManualCommand(t, g, "elect", "elect", "preferred", "orders:0")
	other.Leave()
}

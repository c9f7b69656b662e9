package bench

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
)

// Environment variables of BenchmarkGrid. All are optional.
const (
	gridCellsVariable    = "GROUPKIT_COST_CELLS"    // a regexp that selects cells by name
	gridPortVariable     = "GROUPKIT_COST_PORT"     // the port of a broker on 127.0.0.1, instead of a container
	gridProfilesVariable = "GROUPKIT_COST_PROFILES" // an absolute directory for CPU profiles of the member
	gridWindowVariable   = "GROUPKIT_COST_WINDOW"   // how long a run is measured; warm-up and backlog scale with it
)

const (
	gridWindow = 2 * time.Second
	gridRounds = 5 // at least

	// gridCellWindows limits further rounds: a cell gets one if it then still takes at most this
	// many windows.
	gridCellWindows = 10
)

type gridHandler string

const (
	gridFree      gridHandler = "free"
	gridEach      gridHandler = "each" // free, but called for each record; only with a backlog
	gridPerRecord gridHandler = "1ms-record"
	gridPerCall   gridHandler = "50ms-call"
	gridForward   gridHandler = "forward"
	gridTransact  gridHandler = "transact" // only with a backlog
	gridSink      gridHandler = "sink"
)

// A gridCell is one workload.
type gridCell struct {
	Rate       int // records per second, or gridBacklog
	Handler    gridHandler
	Partitions int32
	Shape      gridShape
	Hook       bool          // all sides have a hook for produced records
	Latency    time.Duration // added to each round trip to the broker
}

const gridBacklog = 0

// The added latencies.
const (
	gridNear = 10 * time.Millisecond
	gridFar  = 100 * time.Millisecond
)

var gridCompressedCell = gridCell{Rate: gridBacklog, Handler: gridPerRecord, Partitions: 24, Shape: gridCompressed}

// gridCells has only live rates that the better peer can sustain. Backlogs come first, because they
// also warm up the broker.
var gridCells = []gridCell{
	{Rate: gridBacklog, Handler: gridFree, Partitions: 1},
	{Rate: gridBacklog, Handler: gridFree, Partitions: 12},
	{Rate: gridBacklog, Handler: gridFree, Partitions: 500},
	{Rate: gridBacklog, Handler: gridPerRecord, Partitions: 500},
	{Rate: gridBacklog, Handler: gridPerCall, Partitions: 12},
	{Rate: gridBacklog, Handler: gridSink, Partitions: 12},
	{Rate: gridBacklog, Handler: gridEach, Partitions: 12, Shape: gridSmall},
	{Rate: gridBacklog, Handler: gridFree, Partitions: 12, Shape: gridHeaders},
	gridCompressedCell,
	{Rate: gridBacklog, Handler: gridForward, Partitions: 12},
	{Rate: gridBacklog, Handler: gridForward, Partitions: 12, Hook: true},
	{Rate: gridBacklog, Handler: gridForward, Partitions: 12, Latency: gridNear},
	{Rate: gridBacklog, Handler: gridForward, Partitions: 12, Latency: gridFar},
	{Rate: gridBacklog, Handler: gridTransact, Partitions: 12},
	{Rate: gridBacklog, Handler: gridTransact, Partitions: 12, Hook: true},
	{Rate: gridBacklog, Handler: gridTransact, Partitions: 12, Latency: gridNear},
	{Rate: gridBacklog, Handler: gridTransact, Partitions: 12, Latency: gridFar},
	{Rate: 100, Handler: gridFree, Partitions: 500},
	{Rate: 100, Handler: gridPerCall, Partitions: 1},
	{Rate: 100, Handler: gridForward, Partitions: 1},
	{Rate: 2_000, Handler: gridPerRecord, Partitions: 12},
	{Rate: 2_000, Handler: gridPerCall, Partitions: 500},
	{Rate: 2_000, Handler: gridForward, Partitions: 12},
	{Rate: 20_000, Handler: gridFree, Partitions: 1},
	{Rate: 20_000, Handler: gridPerRecord, Partitions: 500},
	{Rate: 20_000, Handler: gridPerCall, Partitions: 12},
	{Rate: 20_000, Handler: gridForward, Partitions: 500},
	{Rate: 20_000, Handler: gridSink, Partitions: 12},
}

// String returns the name of the cell, such as "live2000/forward/12p" or "backlog/transact/12p/10ms".
func (c gridCell) String() string {
	traffic := "backlog"
	if c.Rate != gridBacklog {
		traffic = fmt.Sprint("live", c.Rate)
	}
	if c.Shape != "" {
		traffic += "-" + string(c.Shape)
	}
	name := fmt.Sprintf("%s/%s/%dp", traffic, c.Handler, c.Partitions)
	if c.Hook {
		name += "/hook"
	}
	if c.Latency > 0 {
		name += "/" + c.Latency.String()
	}
	return name
}

func (c gridCell) copiesBacklog() bool {
	return c.Rate == gridBacklog && (c.Handler == gridForward || c.Handler == gridTransact)
}

func (c gridCell) sides() []gridSide {
	sides := append([]gridSide{gridMember}, c.peers()...)
	if c.Handler == gridForward && c.Rate != gridBacklog { // the peers skip the linger
		sides = append(sides, gridNoLinger)
	}
	return sides
}

func (c gridCell) peers() []gridSide {
	writer := gridPipelined
	if c.Handler == gridTransact {
		writer = gridSession
	}
	switch {
	case c.Latency == gridFar: // a small fetch per round trip cannot keep up
		return []gridSide{writer + gridLarge}
	case c.Latency == gridNear:
		return []gridSide{writer, writer + gridLarge}
	case c.Handler == gridTransact:
		return []gridSide{writer}
	case c.Handler == gridSink:
		return []gridSide{gridBatching}
	case c == gridCompressedCell:
		return []gridSide{gridParallel}
	case c.Shape != "":
		return []gridSide{gridPlain, gridDefaults}
	case c.Rate == gridBacklog && c.Handler == gridFree:
		return []gridSide{gridPlain, gridParallel, gridDefaults}
	case c.Rate == gridBacklog && c.Handler == gridPerCall:
		return []gridSide{gridParallel, gridPlain + gridLarge, gridParallel + gridLarge}
	}
	return []gridSide{gridPlain, gridParallel}
}

// BenchmarkGrid compares a Member that has the default Config with kgo poll loops, for each of
// gridCells, and prints a Markdown table of medians. Every run is a new consumer group in a child
// process, so that CPU time and heap are the consumer's alone; this process produces.
//
// The consumers take turns. Live traffic is measured for gridWindow after a warm-up. A backlog is measured from
// the first fetch request, for gridWindow or until its last record. CPU time, allocations and heap cover the
// same span as throughput.
//
// The peers use the Member's fetch settings, and commit every second, as it does. On a backlog they fetch 1 MiB per
// partition, which is the Member's highest limit; with 1ms-record they keep its first. Backlogs with the handler free
// or each add a poll loop with kgo's defaults. The peer of a sink is a loop that fills the next batch during a write.
// Where the size of a fetch would limit the peers, some have large fetches: 48 MiB, or 4 MiB for each of 12 partitions.
//
// A backlog with output (forward or transact) has 300,000 records. It is measured until all output is acknowledged,
// and all transactions are committed. The output is keyed, and kgo's default partitioner spreads it over 12
// partitions. No side has a hook for produced records, unless the name ends in /hook: then all have empty hooks
// where tracing has its own. Live forwarders always have a hook, which takes each record's latency.
//
// If the name ends in a duration, a proxy in this process adds that much to each round trip. The peers then buffer
// up to 100,000 output records, and those that forward do not wait for acknowledgements. At 10 ms they run with both
// fetch sizes, and at 100 ms with large fetches.
//
// It fails if a side loses, duplicates or reorders records. For a backlog with output, it checks the order of the
// input and the number of acknowledged records, so an aborted transaction fails it too. A missed target is only
// marked, because it depends on the machine.
//
// To read the table:
//
//   - Workloads are named traffic/handler/partitions. A backlog has 1 KiB records, unless the name gives their size
//     and compression.
//   - Every handler reads each cache line of its records. It then does nothing (free), takes a fixed time per record
//     or per call, or produces 200 bytes of each record to another topic (forward). The handler each is free with
//     member.Each. A sink takes 50 ms to write up to 10,000 records.
//   - The handler transact copies whole values exactly once, without compression. It compares transact.Run with a
//     GroupTransactSession that commits once per poll. Both request a producer ID before they fetch.
//   - Values are medians of at least five rounds. Each cell divides the Member's result by that of the best
//     peer for that column. For CPU and memory, peers with under half the best throughput are ignored.
//   - A Member's call gets at most 1 MiB. That limits it to about 240,000 records per second in
//     backlog/50ms-call/12p, where a peer's call gets all that it has fetched.
//   - The peak heap includes garbage. That of a sink holds both the queued records and those that await a write.
//   - A slow handler does not finish its backlog, and a side also pays for the records that it has fetched but not
//     handled. If the backlog is compressed, CPU time and allocations mostly compare that prefetching.
//   - With live traffic, CPU time depends on the number of fetches and handler calls. The plain loop makes one call
//     per poll, so it fetches far less often if calls are slow.
//   - Member.Produce copies its output, checks the lease and tracks the acknowledgement in each call. Its latency
//     includes kgo.ProducerLinger, which the peers of live traffic skip by flushing.
//   - A live sink flushes about ten times in a round, so one flush more or less changes its throughput by a tenth.
//   - A latency ratio whose interval spans more than a factor of two is unreliable, and the manual says so.
func BenchmarkGrid(b *testing.B) {
	if job := os.Getenv(gridJobVariable); job != "" {
		gridChildMain(job)
	}
	selected, err := regexp.Compile(os.Getenv(gridCellsVariable))
	if err != nil {
		b.Fatalf("invalid %s: %v", gridCellsVariable, err)
	}
	cells := slices.DeleteFunc(slices.Clone(gridCells), func(c gridCell) bool { return !selected.MatchString(c.String()) })
	if len(cells) == 0 {
		b.Fatalf("%s=%s matches no cell; the cells are %v", gridCellsVariable, selected, gridCells)
	}
	window, err := time.ParseDuration(cmp.Or(os.Getenv(gridWindowVariable), gridWindow.String()))
	if err != nil || window < 100*time.Millisecond {
		b.Fatalf("invalid %s %q: use a duration of at least 100ms", gridWindowVariable, os.Getenv(gridWindowVariable))
	}
	profiles := os.Getenv(gridProfilesVariable)
	if profiles != "" {
		if !filepath.IsAbs(profiles) {
			b.Fatalf("invalid %s %q: use an absolute path", gridProfilesVariable, profiles)
		}
		if err := os.MkdirAll(profiles, 0o755); err != nil {
			b.Fatal(err)
		}
	}
	g := &grid{b: b, broker: newGridBroker(b, gridSeeds(b)), window: window, profiles: profiles}
	g.fetch = memberFetchSettings(b, g.broker.seeds, g.broker.output.name)

	var table gridTable
	defer func() { // a failure keeps the cells before it
		fmt.Fprintf(os.Stderr, "\nFetch settings of a new Member, with its highest total: %+v. Window: %s.\n\n%s\n", g.fetch, window, &table)
	}()
	for _, cell := range cells {
		began := time.Now()
		samples := g.measure(cell)
		table.add(cell, samples)
		fmt.Fprintf(os.Stderr, "%s: %d rounds in %.0f s\n", cell, len(samples[gridMember]), time.Since(began).Seconds())
	}
}

func gridSeeds(b *testing.B) []string { return gridSeedsOf(b, 1) }

func gridSeedsOf(b *testing.B, brokers int) []string {
	port := os.Getenv(gridPortVariable)
	if port == "" {
		return cluster.Start(b, cluster.WithNodes(brokers), cluster.WithPatience()).Seeds()
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		b.Fatalf("invalid %s %q: use the port of a broker on 127.0.0.1", gridPortVariable, port)
	}
	return []string{"127.0.0.1:" + port}
}

type grid struct {
	b        *testing.B
	broker   *gridBroker
	fetch    gridFetch
	window   time.Duration
	profiles string

	transacted bool // the broker has run transactions
}

// measure runs the sides in turn. The first side rotates, so that drift affects all alike.
func (g *grid) measure(cell gridCell) map[gridSide][]gridSample {
	topic, created := g.broker.input(cell, g.window)
	firstTransactions := cell.Handler == gridTransact && !g.transacted
	if created || firstTransactions {
		g.run(cell, cell.peers()[0], topic, "") // warms up the broker
	}
	g.transacted = g.transacted || firstTransactions
	samples := make(map[gridSide][]gridSample)
	sides, began := cell.sides(), time.Now()
	matches := func(rounds int) bool {
		return time.Since(began)/time.Duration(rounds)*time.Duration(rounds+1) <= gridCellWindows*g.window
	}
	for round := 0; round < gridRounds || matches(round); round++ {
		for i := range sides {
			side, profile := sides[(round+i)%len(sides)], ""
			if side == gridMember && g.profiles != "" {
				profile = filepath.Join(g.profiles, fmt.Sprintf("%s.%d.pprof", strings.ReplaceAll(cell.String(), "/", "_"), round+1))
			}
			samples[side] = append(samples[side], g.run(cell, side, topic, profile))
		}
	}
	return samples
}

// run measures one side once.
func (g *grid) run(cell gridCell, side gridSide, topic *gridTopic, profile string) gridSample {
	job := gridJob{
		Cell: cell, Side: side, Seeds: g.broker.seeds, Fetch: g.fetch, Window: g.window, Profile: profile,
		Group: fmt.Sprintf("grid-%d", time.Now().UnixNano()), Topic: topic.name, Output: g.broker.output.name,
		Start: make([]int64, cell.Partitions), End: topic.ends,
	}
	if cell.Rate != gridBacklog {
		copy(job.Start, topic.ends)
		g.broker.prime(topic, 1) // the child knows that it has joined when it gets this record
	}
	if cell.copiesBacklog() {
		output, remove := g.broker.createTemporary(gridOutputPartitions)
		defer remove() // or the runs would fill the disk
		job.Output = output.name
		for partition, end := range topic.ends {
			job.Start[partition] = end - int64(gridCopiedShare*float64(end))
		}
	}
	if cell.Latency > 0 {
		job.Proxy = startDelayProxy(g.b, g.broker.seeds[0], cell.Latency)
	}
	g.broker.commit(job.Group, topic, job.Start)
	report, measured, err := g.runChild(job, topic)
	if err != nil {
		g.b.Fatalf("%s, %s: %v", cell, side, err)
	}
	for partition, committed := range g.broker.committed(job.Group, topic) {
		if handled := report.Next[partition]; committed != handled {
			g.b.Fatalf("%s, %s: partition %d: got committed offset %d, want %d, the next after the handled records", cell, side, partition, committed, handled)
		}
	}
	return gridSample{
		throughput: float64(report.Records) / report.Elapsed.Seconds(),
		p99:        gridP99(report.Latencies, measured),
		cpu:        report.CPU.Seconds() / float64(report.Records),
		allocated:  report.Allocated,
		fetched:    report.Fetched,
		heap:       float64(report.PeakHeap),

		transactions: float64(report.Transactions),
	}
}

// runChild runs a job, and produces its live traffic. measured is the number of records that were
// sent within the window.
//
// With live traffic, the child writes a gridSpan when it has joined, and reads the number of records
// that it has to handle. Every child ends by writing a gridReport.
func (g *grid) runChild(job gridJob, topic *gridTopic) (report gridReport, measured int, err error) {
	text, err := json.Marshal(job)
	if err != nil {
		return report, 0, err
	}
	child := exec.CommandContext(g.b.Context(), os.Args[0], "-test.run=^$", "-test.bench=^BenchmarkGrid$")
	child.Env = append(os.Environ(), gridJobVariable+"="+string(text))
	child.Stderr = os.Stderr
	stdin, stdout, err := subprocess.Open(child)
	if err != nil {
		return report, 0, err
	}
	defer time.AfterFunc(harness.Patience+2*job.Window, func() { _ = child.Process.Kill() }).Stop()
	defer func() { err = cmp.Or(child.Wait(), err) }()
	defer stdin.Close()

	from := json.NewDecoder(stdout)
	if job.Cell.Rate != gridBacklog {
		var span gridSpan
		if err := from.Decode(&span); err != nil {
			return report, 0, err
		}
		measured = g.broker.stream(topic, job.Cell.Rate, span)
		if err := json.NewEncoder(stdin).Encode(topic.records() - sumOf(job.Start)); err != nil {
			return report, 0, err
		}
	}
	err = from.Decode(&report)
	return report, measured, err
}

package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// slowHandler is the argument of a client that falls behind.
const slowHandler = "-per-record=5ms"

// startGap separates the starts of clients that run side by side. sarama's first fetch covers only the partitions that
// start within 100 ms, and the others wait until its records are handled.
const startGap = 3 * time.Second

// A clientBench runs the program in the folder clients.
type clientBench struct {
	*gridBroker
	binary string
}

// A clientReport is the output of that program.
type clientReport struct {
	Records        int64
	Elapsed, CPU   time.Duration
	Resident, Read int64 // bytes
	LiveLags       []time.Duration
}

func newClientBench(b *testing.B, brokers int) *clientBench {
	if runtime.GOOS != "linux" {
		b.Skip("the clients read their memory from /proc")
	}
	binary := filepath.Join(b.TempDir(), "clients")
	// -mod=mod follows the library's requirements, because the linters skip this module.
	output, err := exec.CommandContext(b.Context(), "go", "-C", "clients", "build", "-mod=mod", "-o", binary).CombinedOutput()
	if err != nil {
		b.Fatalf("building the clients, which needs a C compiler: %v\n%s", err, output)
	}
	return &clientBench{newGridBroker(b, gridSeedsOf(b, brokers)), binary}
}

// run consumes until the topic's end, unless the arguments say otherwise.
func (c *clientBench) run(client string, topic *gridTopic, env []string, args ...string) (report clientReport) {
	common := []string{"-client", client, "-broker", c.seeds[0], "-topic", topic.name, "-records", fmt.Sprint(topic.records())}
	cmd := exec.CommandContext(c.b.Context(), c.binary, slices.Concat(common, args)...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stderr = os.Stderr
	output, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(output, &report)
	}
	if err != nil || report.Records == 0 {
		c.b.Errorf("%s %v: got %d records and the error %v, want records", client, args, report.Records, err)
	}
	// A client that handles fewer records in the same time can need less memory.
	fmt.Fprintf(os.Stderr, "%s %v: %d records in %.1f s, %d MiB\n", client, args, report.Records, report.Elapsed.Seconds(), report.Resident>>20)
	return report
}

// comparedClients are the rows of BenchmarkClients.
var comparedClients = []struct{ name, title string }{
	{"member", "`Member`"},
	{"sarama", "sarama"},
	{"kafka-go", "kafka-go"},
	{"confluent-kafka-go", "confluent-kafka-go"},
	{"member-checklist", "`Member` with metrics"},
	{"member-batch-metrics", "`Member` with metrics, batch handler"},
	{"sarama-metrics", "sarama with metrics"},
}

// A clientWorkload is a column of BenchmarkClients.
type clientWorkload struct {
	name, title string
	topic       *gridTopic
	args        []string
	of          func(clientReport) float64
	format      string
	sleeps      bool // so the clients run side by side, and their results vary little
}

// BenchmarkClients compares a Member with other libraries, and prints a Markdown table of medians. Each run is a new
// process and group.
//
//   - The CPU times per record of a backlog are medians of nine runs, and the rest of three.
//   - A Member with metrics has the tuned configuration of the production checklist, and sarama records the same
//     three series for each record. The batch handler has a MaxBatch of 100, and records one duration per call.
//   - The other clients commit every second and write asynchronously, as their documentation advises for
//     throughput.
//   - Idle follows the two minutes of fast heartbeats after a Member's rebalance.
//   - Behind is the first 40 s of a backlog in 24 partitions, with sixfold zstd compression and 5 ms per record.
//     The clients run side by side.
func BenchmarkClients(b *testing.B) {
	c := newClientBench(b, 1)
	large, _ := c.input(gridCell{Partitions: 12}, gridWindow/2)
	small, _ := c.input(gridCell{Partitions: 12, Shape: gridSmall}, gridWindow/4)
	compressed, _ := c.input(gridCompressedCell, gridWindow)

	perRecord := func(r clientReport) float64 { return r.CPU.Seconds() * 1e6 / float64(r.Records) }
	millicores := func(r clientReport) float64 { return 1000 * r.CPU.Seconds() / r.Elapsed.Seconds() }
	resident := func(r clientReport) float64 { return float64(r.Resident) / (1 << 20) }
	header, alignment := "| |", "|---|"
	cells := make([]string, len(comparedClients))
	for _, w := range []clientWorkload{
		{"large", "1 KiB, µs", large, nil, perRecord, "%.1f", false},
		{"small", "100 B with lz4, µs", small, nil, perRecord, "%.1f", false},
		{"forward", "Forwarding, µs", large, []string{"-output", c.output.name}, perRecord, "%.1f", false},
		{"idle", "Idle, millicores", c.create(12), []string{"-records=0", "-warm-up=140s", "-limit=20s"}, millicores, "%.1f", true},
		{"behind", "Behind, peak resident MiB", compressed, []string{slowHandler, "-limit=40s"}, resident, "%.0f", true},
	} {
		b.Run(w.name, func(*testing.B) {
			header += " " + w.title + " |"
			alignment += "--:|"
			for i, values := range c.compare(w) {
				cells[i] += " " + fmt.Sprintf(w.format, median(values)) + " |"
			}
		})
	}
	fmt.Fprintf(os.Stderr, "\n%s\n%s\n", header, alignment)
	for i, client := range comparedClients {
		fmt.Fprintf(os.Stderr, "| %s |%s\n", client.title, cells[i])
	}
}

// compare returns the results of each of comparedClients. Their order changes with each round, so that none always
// follows the same one.
func (c *clientBench) compare(w clientWorkload) [][]float64 {
	rounds := 9
	if w.sleeps {
		rounds = 3
	}
	random := rand.New(rand.NewPCG(1, 0))
	values := make([][]float64, len(comparedClients))
	for range rounds {
		var running sync.WaitGroup
		for _, i := range random.Perm(len(comparedClients)) {
			running.Go(func() {
				report := c.run(comparedClients[i].name, w.topic, nil, w.args...)
				values[i] = append(values[i], w.of(report))
			})
			if w.sleeps {
				time.Sleep(startGap)
			} else {
				running.Wait()
			}
		}
		running.Wait()
	}
	return values
}

// A behindSetting is a row of BenchmarkBehind.
type behindSetting struct {
	client      string
	maxBatch    int
	bufferMiB   int
	memoryLimit string
	live        bool // the members also consume a topic with steady traffic
}

func (s behindSetting) String() string {
	return fmt.Sprintf("%s,maxbatch=%d,buffer=%d,limit=%s,live=%t", s.client, s.maxBatch, s.bufferMiB, s.memoryLimit, s.live)
}

// The live topic of BenchmarkBehind gets 1 MB/s without compression.
const (
	livePartitions  = 6
	liveInterval    = 50 * time.Millisecond
	liveRecords     = 50 // in each interval, to one partition
	liveRecordBytes = 1000
)

// BenchmarkBehind prints the peak memory of slow members that start behind a compressed backlog on three brokers.
//
// The backlog is JSON logs. Records have 1,000 bytes and take 5 ms each. Producer batches have up to 128 KiB before
// zstd compresses them 12- to 13-fold.
//
// The live topic gets one batch per partition every 0.3 s. Its five members run one after the other for 20 s, and
// the lag is their highest at the end.
func BenchmarkBehind(b *testing.B) {
	c := newClientBench(b, 3)
	few, _ := c.input(gridCell{Partitions: 24, Shape: gridLogs}, gridWindow/2)
	many, _ := c.input(gridCell{Partitions: 240, Shape: gridLogs}, gridWindow)
	table := "| Client | `MaxBatch` | `BufferBytes` | `GOMEMLIMIT` | 24 partitions | 240 partitions |\n|---|--:|--:|--:|--:|--:|\n"
	for _, s := range []behindSetting{
		{client: "member-checklist", bufferMiB: 64, memoryLimit: "200MiB"},
		{client: "member-checklist", bufferMiB: 64, memoryLimit: "200MiB", live: true},
		{client: "member-checklist", bufferMiB: 64, memoryLimit: "off"},
		{client: "member-checklist", bufferMiB: 16, memoryLimit: "100MiB"},
		{client: "member-batch", maxBatch: 100, bufferMiB: 64, memoryLimit: "off"},
		{client: "member-batch", bufferMiB: 64, memoryLimit: "off"},
		{client: "member-batch", bufferMiB: 32, memoryLimit: "200MiB"},
		{client: "member-batch", bufferMiB: 32, memoryLimit: "200MiB", live: true},
		{client: "member-batch", bufferMiB: 8, memoryLimit: "100MiB"},
	} {
		b.Run(s.String(), func(row *testing.B) {
			c.b = row
			reports := c.runBehind(s, few, many)
			withFew, withMany := s.summary(reports[few]), s.summary(reports[many])
			table += fmt.Sprintf("| %s | %d | %d MiB | %s | %s | %s |\n", s.client, s.maxBatch, s.bufferMiB, s.memoryLimit, withFew, withMany)
		})
	}
	c.b = b
	for _, topic := range []*gridTopic{few, many} {
		fmt.Fprintf(os.Stderr, "%d records in %d MB\n", topic.records(), c.storedBytes(topic)/1e6)
	}
	fmt.Fprintf(os.Stderr, "\n%s\n", table)
}

// startLive produces to a topic until stop is called.
func (c *clientBench) startLive(topic *gridTopic) (stop func()) {
	ctx, cancel := context.WithCancel(c.b.Context())
	var producing sync.WaitGroup
	producing.Go(func() {
		due := time.Now()
		for i := int32(0); ctx.Err() == nil; i++ {
			for range liveRecords {
				c.produce(topic, i%livePartitions, liveRecordBytes, 0)
			}
			due = due.Add(liveInterval)
			time.Sleep(time.Until(due))
		}
	})
	return func() {
		cancel()
		producing.Wait()
		c.flush()
	}
}

// liveLag returns the highest lag of a live partition at the end.
func (r clientReport) liveLag() time.Duration {
	if len(r.LiveLags) < livePartitions {
		return r.Elapsed
	}
	return slices.Max(r.LiveLags)
}

// runBehind starts five members for each topic, each in its own group. With a live topic, they run one after the
// other, because a member without CPU time would lag anyway. They then also stop before the backlog has drained.
func (c *clientBench) runBehind(s behindSetting, topics ...*gridTopic) map[*gridTopic][]clientReport {
	const starts = 5
	env := []string{"GOGC=100", "GOMEMLIMIT=" + s.memoryLimit}
	common := []string{slowHandler, fmt.Sprint("-buffer=", s.bufferMiB<<20), fmt.Sprint("-max-batch=", s.maxBatch)}
	reports := make(map[*gridTopic][]clientReport)
	for _, topic := range topics {
		reports[topic] = make([]clientReport, starts)
	}
	var running sync.WaitGroup
	start := func(i int, args ...string) {
		for _, topic := range topics {
			running.Go(func() { reports[topic][i] = c.run(s.client, topic, env, slices.Concat(common, args)...) })
		}
	}
	for i := range starts {
		if !s.live {
			start(i, "-limit=30s")
			continue
		}
		live := c.create(livePartitions)
		stop := c.startLive(live)
		start(i, "-limit=20s", "-live="+live.name)
		running.Wait()
		stop()
	}
	running.Wait()
	return reports
}

// summary returns the range of the peak memory, and the highest lag of a live topic.
func (s behindSetting) summary(reports []clientReport) string {
	var peaks []int64
	var lag time.Duration
	for _, r := range reports {
		peaks = append(peaks, r.Resident>>20)
		lag = max(lag, r.liveLag())
	}
	text := fmt.Sprintf("%d–%d MiB", slices.Min(peaks), slices.Max(peaks))
	if s.live {
		text += fmt.Sprintf(", lag %.1f s", lag.Seconds())
	}
	return text
}

func (c *clientBench) storedBytes(topic *gridTopic) (bytes int64) {
	all, err := c.admin.DescribeAllLogDirs(c.b.Context(), nil)
	if err != nil {
		c.b.Fatal(err)
	}
	all.Each(func(dir kadm.DescribedLogDir) {
		for _, p := range dir.Topics[topic.name] {
			bytes += p.Size
		}
	})
	return bytes
}

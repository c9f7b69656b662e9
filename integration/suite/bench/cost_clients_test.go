package bench

import (
	"encoding/json"
	"fmt"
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

// BenchmarkClients compares a Member with other libraries, and prints a Markdown table of medians. Each run is a new
// process and group.
func BenchmarkClients(b *testing.B) {
	const rounds = 3
	clients := []string{"member", "member-checklist", "sarama", "kafka-go", "confluent-kafka-go"}
	c := newClientBench(b, 1)
	large, _ := c.input(gridCell{Partitions: 12}, gridWindow/2)
	small, _ := c.input(gridCell{Partitions: 12, Shape: gridSmall}, gridWindow/4)
	compressed, _ := c.input(gridCompressedCell, gridWindow)

	perRecord := func(r clientReport) float64 { return r.CPU.Seconds() * 1e6 / float64(r.Records) }
	millicores := func(r clientReport) float64 { return 1000 * r.CPU.Seconds() / r.Elapsed.Seconds() }
	resident := func(r clientReport) float64 { return float64(r.Resident) / (1 << 20) }
	table := "| | `Member` | With the checklist | sarama | kafka-go | confluent-kafka-go |\n|---|--:|--:|--:|--:|--:|\n"
	for _, row := range []struct {
		name, title string
		topic       *gridTopic
		args        []string
		of          func(clientReport) float64
		together    bool // the clients mostly sleep
	}{
		{"large", "Backlog of 1 KiB records, µs each", large, nil, perRecord, false},
		{"small", "Backlog of 100 B records with lz4, µs each", small, nil, perRecord, false},
		{"forward", "Forwarding a backlog, µs per record", large, []string{"-output", c.output.name}, perRecord, false},
		{"idle", "Idle, millicores", c.create(12), []string{"-records=0", "-warm-up=10s", "-limit=20s"}, millicores, true},
		{"behind", "Behind, peak resident MiB", compressed, []string{slowHandler, "-limit=40s"}, resident, true},
	} {
		b.Run(row.name, func(*testing.B) {
			values := make([][]float64, len(clients))
			for range rounds {
				var running sync.WaitGroup
				for i, client := range clients {
					running.Go(func() { values[i] = append(values[i], row.of(c.run(client, row.topic, nil, row.args...))) })
					if !row.together {
						running.Wait()
					}
				}
				running.Wait()
			}
			table += "| " + row.title
			for _, v := range values {
				table += fmt.Sprintf(" | %.3g", median(v))
			}
			table += " |\n"
		})
	}
	fmt.Fprintf(os.Stderr, "\n%s\n", table)
}

// BenchmarkBehind prints the memory and the download of slow members that drain a compressed backlog from three brokers.
func BenchmarkBehind(b *testing.B) {
	c := newClientBench(b, 3)
	topic, _ := c.input(gridCompressedCell, gridWindow)
	stored := c.storedBytes(topic)
	settings := []struct {
		bufferMiB   int
		memoryLimit string
	}{{64, "off"}, {32, "400MiB"}, {8, "100MiB"}}
	reports := make([]struct{ each, batch clientReport }, len(settings))
	var running sync.WaitGroup
	for i, s := range settings {
		env := []string{"GOMEMLIMIT=" + s.memoryLimit}
		buffer := fmt.Sprint("-buffer=", s.bufferMiB<<20)
		running.Go(func() { reports[i].each = c.run("member-checklist", topic, env, slowHandler, buffer) })
		running.Go(func() { reports[i].batch = c.run("member-batch", topic, env, slowHandler, buffer) })
	}
	running.Wait()

	table := "| `BufferBytes` | `GOMEMLIMIT` | Handler | Peak resident | Downloaded | Time |\n|--:|--:|---|--:|--:|--:|\n"
	for i, s := range settings {
		add := func(handler string, r clientReport) {
			if r.Records != topic.records() {
				b.Errorf("%s with %+v: got %d records, want %d", handler, s, r.Records, topic.records())
			}
			table += fmt.Sprintf("| %d MiB | %s | %s | %d MiB | %.2f× | %.0f s |\n",
				s.bufferMiB, s.memoryLimit, handler, r.Resident>>20, float64(r.Read)/float64(stored), r.Elapsed.Seconds())
		}
		add("`Each`", reports[i].each)
		add("Batch", reports[i].batch)
	}
	fmt.Fprintf(os.Stderr, "\n%d records in %d MB.\n\n%s\n", topic.records(), stored/1e6, table)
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

package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
	"github.com/groupkit/groupkit/member"
)

// byKeyVariable holds a byKeyConfig as JSON. If it is set, the test binary runs handleByKey.
const byKeyVariable = "GROUPKIT_TEST_BY_KEY"

// A byKeyConfig is the workload of both sides.
type byKeyConfig struct {
	Seeds        []string
	Topic, Group string
	Concurrency  int
	Pause        time.Duration // per record
	Before       int64         // warm-up records for Java's JIT compiler, limited to 20 s
	Measured     int64         // limited to 10 s
}

const (
	byKeyPartitions  = 3
	byKeyConcurrency = 100
	byKeyRecords     = 2_500_000
	byKeyKeys        = 3_333 * byKeyPartitions // a multiple, so that round robin keeps each key in one partition
	byKeyBlocks      = 1                       // of four runs
)

// BenchmarkByKeyVersusParallelConsumer compares ByKey with Confluent's Parallel Consumer, on the
// same topic and with the same concurrency. Each side runs in its own process; see costSides. It
// prints a Markdown table.
//
// Both sides handle 100 records at a time, from a backlog of 1 KiB records with 9,999 keys in three partitions.
// Each runs twice, and warms up for 1.5 million records or 20 s, whichever ends first. Handlers sleep, so with 10
// ms per record neither side can exceed 10,000 records per second.
//
// The Parallel Consumer has a 512 MB heap, the default max.poll.records, and a buffer of 10,000 records, whereas
// MaxAhead allows that many per partition.
func BenchmarkByKeyVersusParallelConsumer(b *testing.B) {
	build := exec.CommandContext(b.Context(), "mvn", "-q", "-B", "-f", "parallelconsumer/pom.xml", "process-classes")
	if out, err := build.CombinedOutput(); err != nil {
		b.Fatalf("building the Parallel Consumer requires Maven and JDK 25 or later: %v\n%s", err, out)
	}
	c := cluster.Start(b, cluster.WithNodes(1))
	topic, client := costTopic(b, c, byKeyPartitions)
	value := make([]byte, 1024)
	for i := range byKeyRecords {
		record := &kgo.Record{Topic: topic, Key: strconv.AppendInt(nil, int64(i%byKeyKeys), 10), Value: value}
		client.Produce(b.Context(), record, func(_ *kgo.Record, err error) {
			if err != nil {
				b.Error(err)
			}
		})
	}
	if err := client.Flush(b.Context()); err != nil {
		b.Fatal(err)
	}

	var table strings.Builder
	table.WriteString("\n| Handler time | | Parallel Consumer | `ByKey` | Ratio |\n|---|---|---|---|---|\n")
	for _, pause := range []time.Duration{0, time.Millisecond, 10 * time.Millisecond} {
		cfg := byKeyConfig{Seeds: c.Seeds(), Topic: topic, Concurrency: byKeyConcurrency, Pause: pause, Before: 1_500_000, Measured: 750_000}
		sides := costSides{
			{name: "java", measure: func() costSample { return measureByKey(b, cfg, parallelConsumer) }},
			{name: "go", measure: func() costSample { return measureByKey(b, cfg, ownBinary) }},
		}
		for range byKeyBlocks {
			sides.block(func() {})
		}
		speed := sides[0].compare(sides[1], func(s costSample) float64 { return s.seconds }).invert()
		memory := sides[0].compare(sides[1], func(s costSample) float64 { return s.memory })
		fmt.Fprintf(&table, "| %s | Records/s | %.0f | %.0f | %.2f |\n", pause, 1/speed.one, 1/speed.other, speed.ratio)
		fmt.Fprintf(&table, "| | Peak memory | %.0f MB | %.0f MB | %.2f |\n", memory.one/1e6, memory.other/1e6, memory.ratio)
		b.ReportMetric(speed.ratio, fmt.Sprintf("speed-ratio-%s", pause))
	}
	fmt.Fprintln(os.Stderr, table.String())
}

func parallelConsumer(cfg byKeyConfig) *exec.Cmd {
	const output = "../../../.cache/parallelconsumer/"
	return exec.Command("java", "-Xmx512m", "-cp", output+"classes:"+output+"libs/*", "Handle",
		strings.Join(cfg.Seeds, ","), cfg.Topic, cfg.Group, strconv.Itoa(cfg.Concurrency), strconv.FormatInt(cfg.Pause.Milliseconds(), 10),
		strconv.FormatInt(cfg.Before, 10), strconv.FormatInt(cfg.Measured, 10))
}

func ownBinary(cfg byKeyConfig) *exec.Cmd {
	text, err := json.Marshal(cfg)
	if err != nil {
		panic(err)
	}
	command := exec.Command(os.Args[0])
	command.Env = append(os.Environ(), byKeyVariable+"="+string(text))
	return command
}

// measureByKey runs one side, and returns its time per record and peak memory.
func measureByKey(b *testing.B, cfg byKeyConfig, side func(byKeyConfig) *exec.Cmd) costSample {
	b.Helper()
	cfg.Group = fmt.Sprintf("by-key-%d", time.Now().UnixNano())
	command := side(cfg)
	var said strings.Builder
	command.Stderr = &said
	stdin, stdout, err := subprocess.Open(command)
	if err != nil {
		b.Fatal(err)
	}
	hangs := time.AfterFunc(5*time.Minute, func() { _ = command.Process.Kill() })
	line, _ := bufio.NewReader(stdout).ReadString('\n')
	nanoseconds, err := strconv.ParseInt(strings.TrimSpace(line), 10, 64)
	memory := peakMemory(b, command.Process.Pid)
	stdin.Close()
	_ = command.Wait()
	hangs.Stop()
	if err != nil {
		b.Fatalf("%s did not finish: %q\n%s", command.Path, line, said.String())
	}
	return costSample{seconds: float64(nanoseconds) / 1e9, memory: memory}
}

// peakMemory returns the peak resident size of a process in bytes.
func peakMemory(b *testing.B, pid int) float64 {
	b.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		b.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kilobytes float64
	if _, err := fmt.Sscan(rest, &kilobytes); err != nil {
		b.Fatalf("reading the peak memory of process %d: %v", pid, err)
	}
	return kilobytes * 1024
}

// handleByKey is the main function of the Go side. Handle.java is its counterpart.
func handleByKey() {
	var cfg byKeyConfig
	if err := json.Unmarshal([]byte(os.Getenv(byKeyVariable)), &cfg); err != nil {
		panic(err)
	}
	m, err := member.New(member.Config{
		Group: cfg.Group, Topics: []string{cfg.Topic}, Order: member.ByKey, Concurrency: cfg.Concurrency,
		Client: []kgo.Opt{kgo.SeedBrokers(cfg.Seeds...)},
	})
	if err != nil {
		panic(err)
	}
	var handled atomic.Int64
	go func() {
		err := m.Run(context.Background(), func(context.Context, []*kgo.Record) error {
			if cfg.Pause > 0 {
				time.Sleep(cfg.Pause)
			}
			handled.Add(1)
			return nil
		})
		panic(fmt.Sprint("Run returned ", err))
	}()
	await := func(records int64, patience time.Duration) {
		for began := time.Now(); handled.Load() < records && time.Since(began) < patience; {
			time.Sleep(5 * time.Millisecond)
		}
	}
	await(1, time.Hour)
	await(cfg.Before, 20*time.Second)
	began, first := time.Now(), handled.Load()
	await(first+cfg.Measured, 10*time.Second)
	fmt.Println(time.Since(began).Nanoseconds() / (handled.Load() - first))
	_, _ = io.Copy(io.Discard, os.Stdin)
}

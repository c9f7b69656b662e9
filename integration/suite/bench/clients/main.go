// Clients consumes a topic with one of several libraries, and prints what that cost as JSON. BenchmarkClients and
// BenchmarkBehind run it. It needs Linux, and is a module of its own because confluent-kafka-go needs cgo.
//
// All clients read each record's value, and commit every second.
// Forwarders use acks=all, a linger of 10 ms and no compression.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	commitInterval = time.Second
	linger         = 10 * time.Millisecond
	outputBytes    = 100 // or forwarding would measure the disk
)

// A job is one run of one client.
type job struct {
	broker, group, topic, live, output string

	records     int64
	perRecord   time.Duration
	bufferBytes int64
	maxBatch    int

	finished atomic.Int64
	done     chan struct{} // closed when the records are finished

	mu     sync.Mutex
	newest map[int32]time.Time // the timestamp of the last handled record, by partition of the live topic
}

// The clients return only if they fail.
var clients = map[string]func(*job) error{
	"member":               consumeEach,
	"member-batch":         consumeBatches,
	"member-checklist":     consumeWithChecklist,
	"member-batch-metrics": consumeBatchesWithChecklist,
	"sarama":               consumeWithSarama,
	"sarama-metrics":       consumeWithSaramaAndMetrics,
	"kafka-go":             consumeWithKafkaGo,
	"confluent-kafka-go":   consumeWithConfluent,
}

func main() {
	j := &job{group: fmt.Sprint("clients-", os.Getpid(), "-", time.Now().UnixNano()), done: make(chan struct{})}
	j.newest = make(map[int32]time.Time)
	client := flag.String("client", "member", "the library")
	warmUp := flag.Duration("warm-up", 0, "the time before the CPU time counts")
	limit := flag.Duration("limit", 10*time.Minute, "the longest time after the warm-up")
	flag.StringVar(&j.broker, "broker", "", "a seed broker")
	flag.StringVar(&j.topic, "topic", "", "the input topic")
	flag.StringVar(&j.live, "live", "", "a second topic for a member, whose records take no time")
	flag.StringVar(&j.output, "output", "", "a topic to forward the records to")
	flag.Int64Var(&j.records, "records", 0, "stop after that many records")
	flag.DurationVar(&j.perRecord, "per-record", 0, "the time that a record takes")
	flag.Int64Var(&j.bufferBytes, "buffer", 0, "a member's BufferBytes")
	flag.IntVar(&j.maxBatch, "max-batch", 0, "a member's MaxBatch")
	flag.Parse()
	if clients[*client] == nil || j.broker == "" || j.topic == "" {
		log.Fatal("pass -broker, -topic and a known -client")
	}

	go func() { log.Fatalf("%s stopped: %v", *client, clients[*client](j)) }()
	time.Sleep(*warmUp)
	began, cpu := time.Now(), processorTime()
	select {
	case <-j.done:
	case <-time.After(*limit):
	}
	must(json.NewEncoder(os.Stdout).Encode(map[string]any{
		"Records":  j.finished.Load(),
		"Elapsed":  time.Since(began),
		"LiveLags": j.liveLags(),
		"CPU":      processorTime() - cpu,
		"Resident": processField("status", "VmHWM:") << 10,
		"Read":     processField("io", "rchar:"), // omits librdkafka's sockets
	}))
}

func (j *job) forwards() bool { return j.output != "" }

// read loads every cache line of a value, as a handler that decodes it would. Otherwise only a Member's checksum
// would pay for that.
//
//go:noinline
func read(value []byte) (sum byte) {
	const cacheLine = 64
	for i := 0; i < len(value); i += cacheLine {
		sum += value[i]
	}
	return sum
}

// handle does the work for some records. A forwarder calls it when their output is acknowledged.
func (j *job) handle(records int) {
	time.Sleep(time.Duration(records) * j.perRecord)
	if j.finished.Add(int64(records)) == j.records {
		close(j.done)
	}
}

func (j *job) handleLive(partition int32, written time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.newest[partition] = written
}

// liveLags returns the age of the last handled record, for each live partition that had one.
func (j *job) liveLags() (lags []time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, written := range j.newest {
		lags = append(lags, time.Since(written))
	}
	return lags
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func processField(file, name string) (value int64) {
	text, err := os.ReadFile("/proc/self/" + file)
	must(err)
	_, rest, _ := strings.Cut(string(text), name)
	_, err = fmt.Sscan(rest, &value)
	must(err)
	return value
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

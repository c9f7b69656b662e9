package features

import (
	"bufio"
	"bytes"
	"io"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
)

// kcat is a member that uses librdkafka, and so stands for every client built on it.
type kcat struct {
	t       *testing.T
	process *exec.Cmd
	end     func()

	mu       sync.Mutex
	owned    map[int32]bool
	consumed map[string]int
	stderr   bytes.Buffer // standard error
}

// startKcat starts a member with the system's kcat and librdkafka.
func startKcat(t *testing.T, c *cluster.Cluster, group, topic string, protocols ...string) peer {
	t.Helper()
	path, err := exec.LookPath("kcat")
	if err != nil {
		t.Fatalf("this test needs kcat for a librdkafka member: install it (Debian: apt-get install kcat, macOS: brew install kcat); as root on Debian, make integration does that: %v", err)
	}
	harness.WaitForTopic(t, c, topic) // kcat exits if the first broker does not know the topic
	k := &kcat{t: t, owned: make(map[int32]bool), consumed: make(map[string]int)}
	k.process = exec.Command(path, "-b", strings.Join(c.Seeds(), ","), "-G", group, "-u", "-f", "%s\n",
		"-X", "partition.assignment.strategy="+strings.Join(protocols, ","),
		"-X", "session.timeout.ms=30000", "-X", "heartbeat.interval.ms=200", "-X", "auto.commit.interval.ms=200",
		"-X", "auto.offset.reset=earliest", "-X", "broker.address.family=v4", topic)
	stderr, err := k.process.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout := subprocess.Output(t, k.process)
	var read sync.WaitGroup
	read.Go(func() { eachLine(stdout, k.record) })
	read.Go(func() { eachLine(stderr, k.parseStderr) })
	k.end = sync.OnceFunc(func() {
		if err := k.process.Process.Signal(syscall.SIGTERM); err != nil {
			t.Errorf("kcat: %v", err)
		}
		kill := time.AfterFunc(harness.Patience, func() { k.process.Process.Kill() })
		read.Wait()
		if err := k.process.Wait(); err != nil {
			t.Errorf("kcat: %v", err)
		}
		kill.Stop()
	})
	t.Cleanup(func() {
		k.stop()
		if t.Failed() {
			t.Logf("stderr of kcat:\n%s", k.stderr.String())
		}
	})
	return k
}

func eachLine(from io.Reader, do func(string)) {
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		do(lines.Text())
	}
}

func (k *kcat) record(value string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.consumed[value]++
}

var (
	kcatRebalanced = regexp.MustCompile(` rebalanced(?:: incremental (\w+) of \d+ partition\(s\))? \(memberid [^)]*\): (?:(\w+): )?(.*)$`)
	kcatPartition  = regexp.MustCompile(`\[(\d+)\]`)
)

// parseStderr parses a line of standard error. In an eager and in a cooperative group these are:
//
//	% Group g rebalanced (memberid rdkafka-…): assigned: topic [0], topic [1]
//	% Group g rebalanced: incremental revoke of 1 partition(s) (memberid rdkafka-…, COOPERATIVE rebalance protocol): topic [1]
func (k *kcat) parseStderr(line string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.stderr.WriteString(time.Now().Format("05.000 ") + line + "\n")
	found := kcatRebalanced.FindStringSubmatch(line)
	if found == nil {
		return
	}
	what := found[1] + found[2]
	for _, p := range kcatPartition.FindAllStringSubmatch(found[3], -1) {
		n, _ := strconv.Atoi(p[1]) // digits
		switch what {
		case "assigned", "assignment":
			k.owned[int32(n)] = true
		case "revoked", "revoke":
			delete(k.owned, int32(n))
		default:
			k.t.Errorf("unexpected output of kcat: %s", line)
		}
	}
}

func (k *kcat) stop() { k.end() }

func (k *kcat) partitions() []int32 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Sorted(maps.Keys(k.owned))
}

func (k *kcat) values() map[string]int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return maps.Clone(k.consumed)
}

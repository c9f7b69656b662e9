package scenarios

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

const (
	aloneVariable = "GROUPKIT_TEST_ALONE"

	manyTopics    = 1000
	manyOfEach    = 100
	largePage     = 2000
	topicsOfAPage = largePage / manyOfEach
)

// serveManyPartitions serves 100,000 partitions, generating each page on demand.
func serveManyPartitions(fake *kafkatest.Cluster, each func()) {
	fake.ControlKey(int16(kmsg.DescribeTopicPartitions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		each()
		from := 0
		if cursor := req.(*kmsg.DescribeTopicPartitionsRequest).Cursor; cursor != nil {
			_, _ = fmt.Sscanf(cursor.Topic, "topic-%d", &from)
		}
		resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
		for i := from; i < from+topicsOfAPage; i++ {
			topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
			topic.Topic = new(fmt.Sprintf("topic-%05d", i))
			for p := range int32(manyOfEach) {
				partition := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
				partition.Partition, partition.LeaderID, partition.LeaderEpoch = p, p%3, p
				partition.Replicas = []int32{p % 3, (p + 1) % 3, (p + 2) % 3}
				partition.ISR = partition.Replicas
				partition.EligibleLeaderReplicas, partition.LastKnownELR = []int32{}, []int32{}
				topic.Partitions = append(topic.Partitions, partition)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		if next := from + topicsOfAPage; next < manyTopics {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: fmt.Sprintf("topic-%05d", next)}
		}
		return resp, nil, true
	})
	fake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		for _, requested := range req.(*kmsg.DescribeConfigsRequest).Resources {
			resource := kmsg.NewDescribeConfigsResponseResource()
			resource.ResourceType, resource.ResourceName = requested.ResourceType, requested.ResourceName
			config := kmsg.NewDescribeConfigsResponseResourceConfig()
			config.Name, config.Value = "min.insync.replicas", new("2")
			resource.Configs = append(resource.Configs, config)
			resp.Resources = append(resp.Resources, resource)
		}
		return resp, nil, true
	})
}

func liveHeap() uint64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

// The live heap, sampled at every page request, must not exceed the final rows plus a few pages.
func TestPartitionsRetainFewPages(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		if os.Getenv(aloneVariable) == "" {
			// Run in a child process, so that the heap has nothing from other tests.
			alone := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
			alone.Env = append(os.Environ(), aloneVariable+"=1")
			out, err := alone.CombinedOutput()
			if err != nil || !bytes.Contains(out, []byte("PASS: "+t.Name())) {
				t.Errorf("child process failed: %v\n%s", err, out)
			}
			return
		}
		fake := newFake(t)
		var maxHeap uint64
		serveManyPartitions(fake, func() { maxHeap = max(maxHeap, liveHeap()) })
		in := inspect.New(newClient(t, fake))
		before := liveHeap()
		answer, err := in.Partitions(testContext(t))
		if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 {
			t.Fatalf("got error %v, errors %+v, warnings %+v; want none", err, answer.Errors, answer.Warnings)
		}
		after := liveHeap()
		if len(answer.Data) != manyTopics*manyOfEach || *answer.Data[0].UnderMinISR {
			t.Fatalf("got %d rows, the first %+v; want %d rows that are not under min ISR", len(answer.Data), answer.Data[0], manyTopics*manyOfEach)
		}
		rows, peak := after-before, maxHeap-before
		t.Logf("%d partitions: %.1f MiB of rows, at most %.1f MiB live during pagination", len(answer.Data), mib(rows), mib(peak))
		// A page is 2% of the rows, so 10% allows for several.
		if peak > rows+rows/10 {
			t.Errorf("got a peak of %.1f MiB for %.1f MiB of rows, want at most 10%% more", mib(peak), mib(rows))
		}
		runtime.KeepAlive(answer)
	})
}

func mib(bytes uint64) float64 { return float64(bytes) / (1 << 20) }

func BenchmarkPartitions(b *testing.B) {
	fake := newFake(b)
	serveManyPartitions(fake, func() {})
	in := inspect.New(newClient(b, fake))
	b.ReportAllocs()
	for b.Loop() {
		if answer, err := in.Partitions(b.Context()); err != nil || len(answer.Data) != manyTopics*manyOfEach {
			b.Fatalf("got %d rows, error %v; want %d", len(answer.Data), err, manyTopics*manyOfEach)
		}
	}
}

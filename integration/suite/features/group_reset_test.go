package features

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

func TestResetsMatchKafkasTool(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	resetsMatchKafkasTool(t, cluster.Shared(t))
}

// resetsMatchKafkasTool compares each kind of reset with a dry run of Kafka's tool. One partition
// is empty, one ends long before the others, and one has lost its first records.
func resetsMatchKafkasTool(t *testing.T, c *cluster.Cluster) {
	topic, group := harness.NewTopic(t, c, 4), harness.UniqueName(t, "group")
	client := harness.NewClient(t, c, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	from := time.Now().Add(-10 * time.Hour).Truncate(time.Second)
	for partition, count := range []int{100, 10, 0, 50} {
		for i := range count {
			at := time.Duration(i) * 5 * time.Minute
			if i >= 50 { // a gap of hours, so that "4.5 hours ago" selects the same offset throughout the test
				at = 7*time.Hour + time.Duration(i)*time.Minute
			}
			client.Produce(t.Context(), &kgo.Record{Topic: topic, Partition: int32(partition), Value: []byte("x"), Timestamp: from.Add(at)}, nil)
		}
	}
	if err := client.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	admin, cut, offsets := kadm.NewClient(client), kadm.Offsets{}, kadm.Offsets{}
	cut.AddOffset(topic, 3, 20, -1)
	if _, err := admin.DeleteRecords(t.Context(), cut); err != nil {
		t.Fatal(err)
	}
	for partition, at := range []int64{40, 5, 0, 30} {
		offsets.AddOffset(topic, int32(partition), at, -1)
	}
	if err := admin.CommitAllOffsets(t.Context(), group, offsets); err != nil {
		t.Fatal(err)
	}
	at := func(hours time.Duration) (act.Position, string) {
		moment := from.Add(hours * time.Hour).UTC()
		return act.ToTime(moment), "--to-datetime " + moment.Format("2006-01-02T15:04:05.000")
	}
	middle, middleFlag := at(3)
	after, afterFlag := at(9)
	early, earlyFlag := at(-1)
	explicit := map[predict.TopicPartition]int64{}
	var lines strings.Builder
	for partition, offset := range []int64{12, 99, 0, 5} { // two are out of range
		explicit[predict.TopicPartition{Topic: topic, Partition: int32(partition)}] = offset
		fmt.Fprintf(&lines, "%s,%d,%d\n", topic, partition, offset)
	}
	file := "/tmp/" + group + ".csv"
	if _, err := c.Exec(t.Context(), 1, "sh", "-c", `printf %s "$1" > "$2"`, "sh", lines.String(), file); err != nil {
		t.Fatal(err)
	}
	for i, test := range []struct {
		position act.Position
		flag     string
	}{
		{middle, middleFlag},
		{after, afterFlag},
		{act.ToOffsets(explicit), "--from-file " + file},
		{act.ToStart(), "--to-earliest"},
		{act.ToEnd(), "--to-latest"},
		{early, earlyFlag},
		{act.ToTime(time.Now().Add(-270 * time.Minute)), "--by-duration PT4H30M"},
		{act.ShiftBy(-7), "--shift-by -7"},
		{act.ShiftBy(30), "--shift-by 30"},
		{act.ToOffset(25), "--to-offset 25"},
		{act.ShiftBy(0), "--to-current"},
	} {
		if i == 3 && os.Getenv(cluster.FullVariable) == "" {
			break // each run of Kafka's tool takes seconds of CPU time
		}
		ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
		plan, err := act.New(client).PlanReset(ctx, group, test.position, predict.TopicPartition{Topic: topic, Partition: predict.AllPartitions})
		// Where Kafka's tool skips to the end, the plan has the same target, but is refused.
		others := slices.DeleteFunc(plan.Errors, func(p inspect.Problem) bool { return p.Code == act.CodeOutOfRange })
		if err != nil || len(others) > 0 {
			t.Fatal(err, others)
		}
		var ours, kafkas []string
		for _, p := range plan.Data.Partitions {
			ours = append(ours, fmt.Sprintf("%d to %v", p.Partition, p.To))
		}
		args := append([]string{"--bootstrap-server", c.InternalSeeds()[0], "--reset-offsets", "--dry-run", "--timeout", "60000", "--group", group, "--topic", topic}, strings.Fields(test.flag)...)
		out, err := c.Tool(ctx, 1, "consumer.group.ConsumerGroupCommand", args...)
		cancel()
		if err != nil {
			t.Fatal(err)
		}
		cells := strings.Fields(out) // Kafka 3.9 writes all rows on one line
		for i := range cells {
			if i+3 < len(cells) && cells[i] == group && cells[i+1] == topic {
				kafkas = append(kafkas, cells[i+2]+" to "+cells[i+3])
			}
		}
		slices.Sort(kafkas)
		if !slices.Equal(ours, kafkas) {
			t.Errorf("%s: got %v, want Kafka's %v: %.500s", test.flag, ours, kafkas, out)
		}
	}
}

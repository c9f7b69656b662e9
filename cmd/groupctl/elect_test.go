package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestElectUsage(t *testing.T) {
	for args, says := range map[string]string{
		"elect":                                      "needs a command",
		"elect clean":                                `no command "clean"`,
		"-b x elect preferred :0":                    "has no topic",
		"-b x elect preferred orders:":               "invalid partition",
		"-b x elect preferred orders:0,-1":           `"-1" in "orders:0,-1"`,
		"-b x elect preferred orders:0-3":            "as in TOPIC:0,3",
		"-b x elect preferred --records-may-be-lost": "unknown flag",
		"-b x elect unclean orders --execute":        "--records-may-be-lost",
		"-b x elect unclean --execute":               "--records-may-be-lost",
	} {
		result := runArgs(t, strings.Fields(args)...)
		if result.code != exit.Usage || result.stdout != "" || strings.Count(result.stderr, "\n") != 1 || !strings.Contains(result.stderr, says) {
			t.Errorf("%s: %+v", args, result)
		}
	}
}

// newUnbalancedCluster returns a cluster in which orders-0 is led by its second replica until an
// election, and the preferred replica of orders-1 is down. Unless tells is set, ElectLeaders
// responses are empty.
func newUnbalancedCluster(t *testing.T, tells bool) cluster {
	t.Helper()
	fake := newCluster(t)
	serveQuorum(t, fake.Cluster)
	leader := int32(1)
	fake.ControlKey(int16(kmsg.DescribeTopicPartitions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
		topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
		topic.Topic = kmsg.StringPtr("orders")
		for number, replicas := range [][]int32{{0, 1}, {9, 2}} {
			p := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
			p.Partition, p.Replicas, p.ISR = int32(number), replicas, replicas[1:]
			p.LeaderID, p.EligibleLeaderReplicas, p.LastKnownELR = 2, []int32{}, []int32{}
			if number == 0 {
				p.LeaderID, p.ISR = leader, replicas
			}
			topic.Partitions = append(topic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, topic)
		return resp, nil, true
	})
	fake.ControlKey(int16(kmsg.ElectLeaders), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.ElectLeadersResponse)
		if !tells {
			return resp, nil, true
		}
		for _, asked := range req.(*kmsg.ElectLeadersRequest).Topics {
			topic := kmsg.NewElectLeadersResponseTopic()
			topic.Topic = asked.Topic
			for _, number := range asked.Partitions {
				p := kmsg.NewElectLeadersResponseTopicPartition()
				if p.Partition = number; number == 1 {
					p.ErrorCode = 80 // PREFERRED_LEADER_NOT_AVAILABLE
				}
				topic.Partitions = append(topic.Partitions, p)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		leader = 0
		return resp, nil, true
	})
	return fake
}

func TestElectPreferred(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newUnbalancedCluster(t, true)
		for range 2 { // a preview changes nothing
			result := fake.run(t, "elect", "preferred")
			if result.code != exit.Partial || !strings.Contains(result.stdout, "orders  0          1     0           preferred  ELECTED") || !strings.Contains(result.stderr, "nothing was changed") ||
				!strings.Contains(result.stderr, "orders-1 stays with broker 2") {
				t.Errorf("%+v", result)
			}
			aligned(t, strings.TrimSuffix(result.stdout, "\n"))
		}
		result := fake.run(t, "-o", "json", "elect", "preferred", "orders", "--execute")
		if result.code != exit.Partial || !strings.Contains(result.stderr, "ran the preferred election for 1 partition, requested by ") {
			t.Fatalf("%+v", result)
		}
		p := parse(t, result.stdout)
		rows := p.Data.([]any)
		if row := rows[0].(map[string]any); *p.Schema != "groupctl/v1/elect-preferred" || len(rows) != 2 || row["to"] != float64(0) || row["done"] != true || row["result"] != "ELECTED" {
			t.Errorf("%v", rows)
		}
		got, err := json.MarshalIndent(shape(p.Data), "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		golden := filepath.Join("testdata", "elect.shape.json")
		if *update {
			if err := os.WriteFile(golden, append(got, '\n'), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want, err := os.ReadFile(golden); err != nil || !bytes.Equal(append(got, '\n'), want) {
			t.Errorf("%v: the shape changed from\n%s\nto\n%s", err, want, got)
		}
		if result := fake.run(t, "elect", "preferred", "orders:0"); result.code != exit.OK || !strings.Contains(result.stdout, "ELECTION_NOT_NEEDED") {
			t.Errorf("%+v", result)
		}
		for args, says := range map[string]string{"nothing:0": "partition nothing-0 does not exist", "nothing": `the topic "nothing" does not exist`} {
			if result := fake.run(t, "elect", "preferred", args); result.code != exit.NotFound || !strings.Contains(result.stderr, says) {
				t.Errorf("%+v", result)
			}
		}
		if result := fake.run(t, "elect", "unclean"); result.code != exit.OK || result.stdout != "" || !strings.Contains(result.stderr, "no partition needs the unclean election") {
			t.Errorf("%+v", result)
		}
	})
}

func TestElectReportsPartitionsMissingFromTheResponse(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newUnbalancedCluster(t, false)
		result := fake.run(t, "elect", "preferred", "orders:0", "--execute")
		if result.code != exit.Partial || strings.Contains(result.stdout, "ELECTED") || !strings.Contains(result.stdout, "orders  0          1     1      preferred  UNKNOWN") ||
			!strings.Contains(result.stderr, "omits the preferred election of orders-0") {
			t.Errorf("%+v", result)
		}
	})
}

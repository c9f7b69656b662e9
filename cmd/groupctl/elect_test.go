package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestElectUsage(t *testing.T) {
	for args, wantText := range map[string]string{
		"elect":                                      "needs a command",
		"elect clean":                                `no command "clean"`,
		"-b x elect preferred :0":                    "has no topic",
		"-b x elect preferred orders:":               "invalid partition",
		"-b x elect preferred orders:0,-1":           `"orders:0,-1": use numbers and ranges`,
		"-b x elect preferred orders:3-0":            "use 0-3",
		"-b x elect preferred --records-may-be-lost": "unknown flag",
		"-b x elect unclean orders --execute":        "--records-may-be-lost",
		"-b x elect unclean --execute":               "--records-may-be-lost",
	} {
		result := runArgs(t, strings.Fields(args)...)
		result.wantCode(exit.Usage).wantNoStdout().wantOneErrorLine().wantStderr(wantText)
	}
}

// newUnbalancedCluster returns a cluster in which orders-0 is led by its second replica until an
// election, and the preferred replica of orders-1 is down. Unless responds is set, ElectLeaders
// responses are empty.
func newUnbalancedCluster(t *testing.T, responds bool) cluster {
	t.Helper()
	fake := newCluster(t)
	serveQuorum(t, fake.Cluster)
	leader := int32(1)
	fake.ControlKey(int16(kmsg.DescribeTopicPartitions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
		topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
		topic.Topic = new("orders")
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
		if !responds {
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
			result.wantCode(exit.Partial).wantStdout("orders  0          1     0           preferred  ELECTED").
				wantStderr("nothing was changed").wantStderr("orders-1 stays with broker 2")
			aligned(t, strings.TrimSuffix(result.stdout, "\n"))
		}
		result := fake.run(t, "-o", "json", "elect", "preferred", "orders", "--execute")
		if result.code != exit.Partial || !strings.Contains(result.stderr, "ran the preferred election for 1 partition, requested by ") {
			t.Fatalf("want exit code 5 and an audit line for 1 partition, got %v", result)
		}
		p := parse(t, result.stdout)
		rows := p.Data.([]any)
		if row := rows[0].(map[string]any); *p.Schema != "groupctl/v1/elect-preferred" || len(rows) != 2 || row["to"] != float64(0) || row["done"] != true || row["result"] != "ELECTED" {
			t.Errorf("got schema %s and rows %v, want elect-preferred with 2 rows, the first electing broker 0", *p.Schema, rows)
		}
		wantShape(t, "elect", shape(p.Data))
		fake.run(t, "elect", "preferred", "orders:0").wantCode(exit.OK).wantStdout("ELECTION_NOT_NEEDED")
		for args, wantText := range map[string]string{"nothing:0": "partition nothing-0 does not exist", "nothing": `the topic "nothing" does not exist`} {
			fake.run(t, "elect", "preferred", args).wantCode(exit.NotFound).wantStderr(wantText)
		}
		fake.run(t, "elect", "unclean").wantCode(exit.OK).wantNoStdout().wantStderr("no partition needs the unclean election")
	})
}

func TestElectReportsPartitionsMissingFromTheResponse(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newUnbalancedCluster(t, false)
		result := fake.run(t, "elect", "preferred", "orders:0", "--execute")
		result.wantCode(exit.Partial).wantNotInStdout("ELECTED").wantStdout("orders  0          1     1      preferred  UNKNOWN").
			wantStderr("omits the preferred election of orders-0")
	})
}

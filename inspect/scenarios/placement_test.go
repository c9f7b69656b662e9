package scenarios

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// hashing describes brokers that place names as Kafka does.
type hashing struct {
	topic         string
	partitions    int32
	moduli        []int32 // by broker
	configured    int32   // 0 if DescribeConfigs of brokers is denied
	denyProbes    bool
	restarted     bool  // since the last partition was created
	restartedWith int32 // the partition count at an earlier restart of a single broker
	zooKeeper     bool
}

func (h hashing) leader(partition int32) int32 {
	return inspect.OffsetsPartition(fmt.Sprint(partition*partition*7919), 1009) % int32(len(h.moduli))
}

func (h hashing) start(t *testing.T) *kafkatest.Cluster {
	t.Helper()
	fake := newFake(t, kfake.NumBrokers(len(h.moduli)), kfake.SeedTopics(h.partitions, h.topic), kfake.SeedTopics(1, "orders"))
	for p := range h.partitions {
		if len(h.moduli) == 1 && !h.restarted && p >= h.restartedWith {
			break // a move would bump the leader epoch
		}
		if err := fake.MoveTopicPartition(h.topic, p, h.leader(p)); err != nil {
			t.Fatal(err)
		}
	}
	brokers := brokersOf(fake)
	fake.ControlKey(int16(kmsg.FindCoordinator), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
		for _, key := range req.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
			c := kmsg.NewFindCoordinatorResponseCoordinator()
			broker := brokers[h.leader(inspect.OffsetsPartition(key, h.moduli[fake.CurrentNode()]))]
			c.Key, c.NodeID, c.Host, c.Port = key, broker.NodeID, broker.Host, broker.Port
			if h.denyProbes && strings.Contains(key, "-probe-") {
				c.NodeID, c.ErrorCode = -1, kerr.GroupAuthorizationFailed.Code
			}
			resp.Coordinators = append(resp.Coordinators, c)
		}
		return resp, nil, true
	})
	fake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		requested := req.(*kmsg.DescribeConfigsRequest).Resources[0]
		if requested.ResourceType != kmsg.ConfigResourceTypeBroker {
			return nil, nil, false
		}
		resource := kmsg.NewDescribeConfigsResponseResource()
		resource.Configs = []kmsg.DescribeConfigsResponseResourceConfig{{Name: requested.ConfigNames[0], Value: new(strconv.Itoa(int(h.configured)))}}
		if h.zooKeeper {
			resource.Configs = append(resource.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: "zookeeper.connect", Value: new("localhost:2181")})
		}
		if h.configured == 0 {
			resource.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		}
		resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		resp.Resources = append(resp.Resources, resource)
		return resp, nil, true
	})
	return fake
}

func someGroups(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("billing-%d", i)
	}
	return names
}

func TestCoordinatorsFollowTheModulusOfTheBrokers(t *testing.T) {
	for name, test := range map[string]struct {
		hashing
		want int32
	}{
		"never resized":                       {hashing{partitions: 50, moduli: []int32{50, 50, 50}, configured: 50}, 50},
		"never resized, no ACLs":              {hashing{partitions: 50, moduli: []int32{50, 50, 50}, denyProbes: true}, 50},
		"resized":                             {hashing{partitions: 61, moduli: []int32{50, 50, 50}, configured: 50}, 50},
		"resized, configuration denied":       {hashing{partitions: 18, moduli: []int32{7, 7, 7}}, 7},
		"resized to the configured count":     {hashing{partitions: 50, moduli: []int32{7, 7, 7}, configured: 50}, 7},
		"resized and restarted":               {hashing{partitions: 61, moduli: []int32{61, 61, 61}, configured: 50}, 61},
		"one broker, resized":                 {hashing{partitions: 61, moduli: []int32{50}, configured: 50}, 50},
		"one broker, resized, probes denied":  {hashing{partitions: 61, moduli: []int32{50}, configured: 50, denyProbes: true}, 50},
		"one broker, resized and restarted":   {hashing{partitions: 61, moduli: []int32{61}, configured: 50, restarted: true}, 61},
		"one broker, resized twice":           {hashing{partitions: 12, moduli: []int32{9}, configured: 7, restartedWith: 9}, 9},
		"one broker, restart keeps the epoch": {hashing{partitions: 61, moduli: []int32{61}, configured: 50, zooKeeper: true}, 61},
		"one broker, configuration is denied": {hashing{partitions: 61, moduli: []int32{61}}, 61},
	} {
		for _, topic := range []string{offsetsTopic, "__transaction_state"} {
			t.Run(name+"/"+topic, func(t *testing.T) {
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					test.topic = topic
					in := inspect.New(newClient(t, test.start(t)))
					coordinators := in.Coordinators
					if topic != offsetsTopic {
						coordinators = in.TransactionCoordinators
					}
					answer, err := coordinators(testContext(t), someGroups(20)...)
					if err != nil || answer.Err() != nil {
						t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
					}
					for _, row := range answer.Data {
						if want := inspect.OffsetsPartition(row.Name, test.want); *row.Partition != want || *row.Modulus != test.want || *row.PartitionCount != test.partitions || !*row.Agrees {
							t.Errorf("%s: partition %d modulo %d of %d, agrees %t; want %d modulo %d of %d, true",
								row.Name, *row.Partition, *row.Modulus, *row.PartitionCount, *row.Agrees, want, test.want, test.partitions)
						}
					}
					var want []inspect.Code
					if test.want != test.partitions {
						want = append(want, inspect.CodeStateTopicResized)
					}
					if got := codes(answer.Warnings); !slices.Equal(got, want) {
						t.Errorf("warnings %v, want %v", answer.Warnings, want)
					}
				})
			})
		}
	}
}

func TestCoordinatorsReportBrokersThatDisagree(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		h := hashing{topic: offsetsTopic, partitions: 61, moduli: []int32{50, 61, 50}, configured: 50}
		answer, err := inspect.New(newClient(t, h.start(t))).Coordinators(testContext(t), someGroups(20)...)
		if err != nil || len(answer.Warnings) < 2 {
			t.Fatalf("error %v and warnings %v, want none and several", err, answer.Warnings)
		}
		if got, want := answer.Warnings[0].Message, "modulo 50 on brokers 0, 2, and modulo 61 on broker 1"; !strings.Contains(got, want) {
			t.Errorf("warning %q, want %q in it", got, want)
		}
		for _, row := range answer.Data {
			want := h.leader(inspect.OffsetsPartition(row.Name, 50)) == h.leader(inspect.OffsetsPartition(row.Name, 61))
			warned := slices.ContainsFunc(answer.Warnings, func(p inspect.Problem) bool {
				return p.Target == row.Name && strings.Contains(p.Message, "the brokers disagree")
			})
			if *row.Agrees != want || warned == want {
				t.Errorf("%s: agrees %t and warned %t, want %t and %t", row.Name, *row.Agrees, warned, want, !want)
			}
		}
	})
}

func TestEveryViewOfAGroupFollowsAResizedOffsetsTopic(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		h := hashing{topic: offsetsTopic, partitions: 61, moduli: []int32{50, 50, 50}, configured: 50}
		fake := h.start(t)
		// Pick a name for which kfake's own coordinator matches the FindCoordinator result.
		groups := someGroups(100)
		group := groups[slices.IndexFunc(groups, func(name string) bool {
			p := inspect.OffsetsPartition(name, 50)
			return fake.CoordinatorFor(name) == h.leader(p) && p != inspect.OffsetsPartition(name, 61)
		})]
		want := inspect.OffsetsPartition(group, 50)
		member, generation := joinGroup(t, fake, group, 1).GroupMetadata()
		writeLog(t, fake, group, kafkatest.GroupRecord(group, member, generation))
		in := inspect.New(newClient(t, fake))

		described, err := in.Groups(testContext(t), group)
		if err != nil || len(described.Data) != 1 {
			t.Fatalf("got error %v, errors %+v; want one group", err, described.Errors)
		}
		if g := described.Data[0]; *g.OffsetsPartition != want || g.Leader == nil || *g.Leader != member {
			t.Errorf("Groups: partition %d and leader %v, want %d and %s", *g.OffsetsPartition, g.Leader, want, member)
		}
		log, err := in.OffsetsLog(testContext(t), group, inspect.LogRange{})
		if err != nil || log.Data == nil || len(log.Data.Entries) != 1 {
			t.Errorf("OffsetsLog: %+v, %v; want one entry", log, err)
		}
		state, err := in.ElectionState(testContext(t))
		if err != nil || len(state.Data.Groups) != 1 || state.Data.Groups[0].Partition != want {
			t.Errorf("ElectionState: groups %v, %v; want partition %d", state.Data.Groups, err, want)
		}
		for view, warnings := range map[string][]inspect.Problem{"Groups": described.Warnings, "OffsetsLog": log.Warnings, "ElectionState": state.Warnings} {
			if !slices.Contains(codes(warnings), inspect.CodeStateTopicResized) {
				t.Errorf("%s: warnings %v, want %s", view, warnings, inspect.CodeStateTopicResized)
			}
		}

		// This generation is only in the log, so polling cannot find it.
		watching := startWatching(t, in, inspect.Watched{Groups: true, GroupNames: []string{group}})
		time.Sleep(20 * time.Second)
		writeLog(t, fake, group, kafkatest.GroupRecord(group, member, 77))
		watching.await(t, "the generation in the log", func(e watch.Event) bool {
			return e.Generation != nil && e.Generation.To != nil && *e.Generation.To == 77
		})
	})
}

func TestPlacementIsCheckedOnceInAHealthyCluster(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := hashing{topic: offsetsTopic, partitions: 50, moduli: []int32{50, 50, 50}}.start(t)
		sent := &keyCounter{key: kmsg.FindCoordinator}
		in := inspect.New(newClient(t, fake, sent.hook()))
		for range 5 {
			if _, err := in.OffsetsLog(testContext(t), "billing", inspect.LogRange{}); err != nil {
				t.Fatal(err)
			}
		}
		if got := sent.count.Load(); got != 6 {
			t.Errorf("%d FindCoordinator requests, want 2 to each of 3 brokers", got)
		}
	})
}

// isProbe reports whether a FindCoordinator request is for the synthetic names that reveal a
// broker's modulus.
func isProbe(req kmsg.Request) bool {
	find := req.(*kmsg.FindCoordinatorRequest)
	return strings.Contains(find.CoordinatorKey+strings.Join(find.CoordinatorKeys, ""), "-probe-")
}

package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A metadataReplica is a directory that replicates the metadata log.
type metadataReplica struct {
	node      int32
	directory byte
	silence   time.Duration
	lag       int64
}

// A verdictWorld has the brokers 0 to 2, and the topics orders and __consumer_offsets on all of them.
type verdictWorld struct {
	voters, observers []metadataReplica // the first voter leads
	isr               []int32           // all brokers by default
	prepare           func(*testing.T, *kafkatest.Cluster)
}

var (
	combinedQuorum  = []metadataReplica{{node: 0, directory: 10}, {node: 1, directory: 11}, {node: 2, directory: 12}}
	dedicatedQuorum = []metadataReplica{{node: 7, directory: 17}, {node: 8, directory: 18}, {node: 9, directory: 19}}
)

// withThird returns a combined quorum with another third voter.
func withThird(third metadataReplica) []metadataReplica {
	return append(slices.Clone(combinedQuorum[:2]), third)
}

func (w verdictWorld) start(t *testing.T) *inspect.Inspector {
	t.Helper()
	fake := newFake(t, kfake.SeedTopics(1, "orders", offsetsTopic))
	all := []int32{0, 1, 2}
	if w.isr == nil {
		w.isr = all
	}
	describePartitions(fake, func(resp *kmsg.DescribeTopicPartitionsResponse) {
		for _, name := range []string{offsetsTopic, "orders"} {
			p := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
			p.Replicas, p.ISR = all, w.isr
			resp.Topics = append(resp.Topics, kmsg.DescribeTopicPartitionsResponseTopic{Topic: &name, Partitions: []kmsg.DescribeTopicPartitionsResponseTopicPartition{p}})
		}
	})
	states := func(replicas []metadataReplica) (states []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) {
		for _, r := range replicas {
			states = append(states, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
				ReplicaID: r.node, ReplicaDirectoryID: [16]byte{15: r.directory},
				LogEndOffset: 9000 - r.lag, LastFetchTimestamp: time.Now().Add(-r.silence).UnixMilli(),
			})
		}
		return states
	}
	fake.ControlKey(int16(kmsg.DescribeQuorum), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := quorumResponse(func(_ *kmsg.DescribeQuorumResponse, p *kmsg.DescribeQuorumResponseTopicPartition) {
			p.LeaderID, p.HighWatermark = w.voters[0].node, 9000
			p.CurrentVoters, p.Observers = states(w.voters), states(w.observers)
		})
		resp.Version = req.GetVersion()
		return resp, nil, true
	})
	kafkatest.ServeQuorum(t, fake, quorumResponse(nil))
	if w.prepare != nil {
		w.prepare(t, fake)
	}
	return inspect.New(newClient(t, fake))
}

// denyWildcard leaves the client with ACLs for single topics. The brokers store the given ones.
func denyWildcard(stored ...string) func(*testing.T, *kafkatest.Cluster) {
	return func(_ *testing.T, fake *kafkatest.Cluster) {
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: "*", Err: kerr.TopicAuthorizationFailed, Count: -1})
		fake.ControlKey(int16(kmsg.DescribeLogDirs), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			var dir kmsg.DescribeLogDirsResponseDir
			for _, topic := range stored {
				dir.Topics = append(dir.Topics, kmsg.DescribeLogDirsResponseDirTopic{Topic: topic, Partitions: make([]kmsg.DescribeLogDirsResponseDirTopicPartition, 1)})
			}
			resp := req.ResponseKind().(*kmsg.DescribeLogDirsResponse)
			resp.Dirs = append(resp.Dirs, dir)
			return resp, nil, true
		})
	}
}

func TestVerdictNeedsEvidence(t *testing.T) {
	silent := metadataReplica{node: 2, directory: 12, silence: time.Hour}
	denyConfigs := func(_ *testing.T, fake *kafkatest.Cluster) {
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Resource: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1})
	}
	for name, test := range map[string]struct {
		world verdictWorld
		want  predict.Safety
		text  string // in a problem
	}{
		"combined nodes":        {verdictWorld{voters: combinedQuorum}, predict.Safe, ""},
		"dedicated controllers": {verdictWorld{voters: dedicatedQuorum, observers: combinedQuorum}, predict.Safe, ""},
		"a replaced disk": {
			verdictWorld{voters: withThird(silent), observers: []metadataReplica{{node: 2, directory: 99}}},
			predict.Unsafe, "remove-controller --controller-id 2 --controller-directory-id AAAAAAAAAAAAAAAAAAAADA",
		},
		"a repaired voter":          {verdictWorld{voters: withThird(metadataReplica{node: 2, directory: 99}), observers: []metadataReplica{silent}}, predict.Safe, ""},
		"a voter that is behind":    {verdictWorld{voters: withThird(metadataReplica{node: 2, directory: 12, lag: 5000})}, predict.Unknown, "voter 2 is up and has caught up"},
		"a broker that is behind":   {verdictWorld{voters: dedicatedQuorum, observers: withThird(metadataReplica{node: 2, lag: 5000})}, predict.Unknown, `brokers "2"`},
		"a silent, unfenced voter":  {verdictWorld{voters: withThird(silent)}, predict.Unknown, "node 2"},
		"a silent, unfenced broker": {verdictWorld{voters: dedicatedQuorum, observers: withThird(silent)}, predict.Unknown, "node 2"},
		"a controlled shutdown":     {verdictWorld{voters: combinedQuorum, isr: []int32{0, 1}}, predict.Unknown, "voter 2"},
		"denied configs":            {verdictWorld{voters: combinedQuorum, prepare: denyConfigs}, predict.Unknown, "DESCRIBE_CONFIGS"},
		"a hidden topic":            {verdictWorld{voters: combinedQuorum, prepare: denyWildcard("orders", "secret")}, predict.Unknown, `"secret"`},
		"an ACL for each topic":     {verdictWorld{voters: combinedQuorum, prepare: denyWildcard("orders")}, predict.Safe, ""},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				in := test.world.start(t)
				rounds := []predict.Step{predict.Stop(2), predict.Stop(1), predict.Stop(0)}
				answer, err := in.PredictRolling(testContext(t), rounds...)
				if err != nil {
					t.Fatal(err)
				}
				verdict := answer.Data.Verdict
				problems := slices.Concat(answer.Errors, answer.Warnings)
				if verdict.Safety != test.want || !strings.Contains(fmt.Sprint(problems), test.text) || (test.text == "" && len(problems) > 0) {
					t.Errorf("got %v with %v, want %s with %q", verdict, problems, test.want, test.text)
				}
				if len(answer.Errors) != len(verdict.Doubts) {
					t.Errorf("got the errors %v, want one for each of %q", answer.Errors, verdict.Doubts)
				}

				state, err := in.ElectionState(testContext(t))
				if err != nil {
					t.Fatal(err)
				}
				own, err := predict.Roll(state.Data, rounds...)
				if err != nil || own.Verdict.Safety != test.want {
					t.Errorf("from ElectionState: got %v, %v; want %s", own.Verdict, err, test.want)
				}
			})
		})
	}
}

func TestControllerNamesAReplacedVoter(t *testing.T) {
	old := metadataReplica{node: 2, directory: 12, silence: time.Hour}
	for name, test := range map[string]struct {
		voter, observer metadataReplica
		want            []inspect.Code
	}{
		"replaced":              {old, metadataReplica{node: 2, directory: 99}, []inspect.Code{inspect.CodeVoterReplaced}},
		"replaced, and stopped": {old, metadataReplica{node: 2, directory: 99, silence: time.Minute}, []inspect.Code{inspect.CodeVoterReplaced}},
		"repaired, and stopped": {metadataReplica{node: 2, directory: 99, silence: time.Minute}, old, nil},
		"stopped":               {old, metadataReplica{node: 5, directory: 99}, nil},
		"static":                {metadataReplica{node: 2, silence: time.Hour}, metadataReplica{node: 2, directory: 99}, nil},
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			in := verdictWorld{voters: withThird(test.voter), observers: []metadataReplica{test.observer}}.start(t)
			answer, err := in.Controller(testContext(t))
			if err != nil || !slices.Equal(codes(answer.Warnings), test.want) {
				t.Errorf("%s: got %v, %v; want the warnings %v", name, err, answer.Warnings, test.want)
			}
		})
	}
}

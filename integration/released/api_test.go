// Code generated from the released API. DO NOT EDIT.

package released

import (
	context "context"
	tls "crypto/tls"
	assign "github.com/groupkit/groupkit/assign"
	assigntest "github.com/groupkit/groupkit/assign/assigntest"
	offline "github.com/groupkit/groupkit/assign/offline"
	inspect "github.com/groupkit/groupkit/inspect"
	act "github.com/groupkit/groupkit/inspect/act"
	deadletters "github.com/groupkit/groupkit/inspect/deadletters"
	explain "github.com/groupkit/groupkit/inspect/explain"
	webpage "github.com/groupkit/groupkit/inspect/explain/webpage"
	live "github.com/groupkit/groupkit/inspect/live"
	metrics "github.com/groupkit/groupkit/inspect/metrics"
	offsetslog "github.com/groupkit/groupkit/inspect/offsetslog"
	predict "github.com/groupkit/groupkit/inspect/predict"
	problem "github.com/groupkit/groupkit/inspect/problem"
	watch "github.com/groupkit/groupkit/inspect/watch"
	zk "github.com/groupkit/groupkit/inspect/zk"
	member "github.com/groupkit/groupkit/member"
	membertest "github.com/groupkit/groupkit/member/membertest"
	transact "github.com/groupkit/groupkit/member/transact"
	kfake "github.com/twmb/franz-go/pkg/kfake"
	kgo "github.com/twmb/franz-go/pkg/kgo"
	io "io"
	iter "iter"
	slog "log/slog"
	rand "math/rand/v2"
	net "net"
	http "net/http"
	reflect "reflect"
	testing "testing"
	time "time"
)

func same[T comparable](t *testing.T, name string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want the released value %v", name, got, want)
	}
}

func tagged(t *testing.T, of any, field, want string) {
	t.Helper()
	f, found := reflect.TypeOf(of).FieldByName(field)
	if !found || string(f.Tag) != want {
		t.Errorf("%T.%s: got tag %q, want the released tag %q", of, field, f.Tag, want)
	}
}

func TestAPIOf_153a1e2(t *testing.T) {
	var _ *assign.Assignment
	var _ func(*assign.Assignment) assign.Assignment = (*assign.Assignment).Clone
	var _ func(*assign.Assignment, string) int = (*assign.Assignment).Count
	var _ func(*assign.Assignment, assign.Assignment) bool = (*assign.Assignment).Equal
	var _ func(*assign.Assignment) []string = (*assign.Assignment).Members
	var _ func(*assign.Assignment) map[string]map[int32]string = (*assign.Assignment).Owners
	var _ func(*assign.Assignment) = (*assign.Assignment).Sort
	var _ assign.Assignor
	var _ assign.Assignor = interface {
		Assign(g assign.Group) (assign.Plan, error)
		Name() string
	}(nil)
	var _ *assign.Balanced
	var _ *string = &new(assign.Balanced).ProtocolName
	var _ *float64 = &new(assign.Balanced).Tolerance
	var _ *int = &new(assign.Balanced).MaxMoves
	var _ *bool = &new(assign.Balanced).IgnoreTopics
	var _ *bool = &new(assign.Balanced).IgnoreRacks
	var _ *bool = &new(assign.Balanced).FollowerFetching
	var _ *[][]string = &new(assign.Balanced).CoPartition
	var _ *[]assign.Pin = &new(assign.Balanced).Pins
	var _ func(*assign.Balanced, assign.Group) (assign.Plan, error) = (*assign.Balanced).Assign
	var _ func(*assign.Balanced) string = (*assign.Balanced).Name
	var _ *assign.Constraint
	var _ func() assign.Assignor = assign.CooperativeSticky
	var _ func(before assign.Assignment, after assign.Assignment) []assign.Move = assign.Diff
	var _ *error = &assign.ErrInvalidPlan
	var _ *error = &assign.ErrUnsettled
	var _ *assign.Failover
	var _ *string = &new(assign.Failover).ProtocolName
	var _ *string = &new(assign.Failover).Label
	var _ *bool = &new(assign.Failover).StayPut
	var _ func(*assign.Failover, assign.Group) (assign.Plan, error) = (*assign.Failover).Assign
	var _ func(*assign.Failover) string = (*assign.Failover).Name
	var _ *assign.Group
	var _ *[]assign.Member = &new(assign.Group).Members
	var _ *[]assign.Topic = &new(assign.Group).Topics
	var _ func(*assign.Group) error = (*assign.Group).Check
	var _ func(*assign.Group) assign.Group = (*assign.Group).Clone
	var _ func(*assign.Group) assign.Assignment = (*assign.Group).Ownership
	var _ func(g assign.Group) assign.Plan = assign.Keep
	var _ func(a assign.Assignor, most int) assign.Assignor = assign.LimitMoves
	var _ func(g assign.Group, plan assign.Plan) assign.Stats = assign.Measure
	var _ *assign.Member
	var _ *string = &new(assign.Member).ID
	var _ *string = &new(assign.Member).Instance
	var _ *string = &new(assign.Member).Rack
	var _ *[]string = &new(assign.Member).Topics
	var _ *[]assign.TopicPartitions = &new(assign.Member).Owned
	var _ *int32 = &new(assign.Member).Generation
	var _ *float64 = &new(assign.Member).Capacity
	var _ *int32 = &new(assign.Member).MaxPartitions
	var _ *float64 = &new(assign.Member).MaxWeight
	var _ *map[string]string = &new(assign.Member).Labels
	var _ *bool = &new(assign.Member).Draining
	var _ *[]assign.TopicPartitions = &new(assign.Member).Refused
	var _ func(*assign.Member) float64 = (*assign.Member).EffectiveCapacity
	var _ *assign.Move
	var _ *string = &new(assign.Move).Topic
	var _ *int32 = &new(assign.Move).Partition
	var _ *string = &new(assign.Move).From
	var _ *string = &new(assign.Move).To
	var _ func(name string, assign func(assign.Group) (assign.Plan, error)) assign.Assignor = assign.New
	var _ func(g assign.Group) assign.Plan = assign.NewPlan
	var _ func(g assign.Group) *assign.Review = assign.NewReview
	var _ *assign.Pin
	var _ *string = &new(assign.Pin).Topic
	var _ *[]int32 = &new(assign.Pin).Partitions
	var _ *string = &new(assign.Pin).Instance
	var _ *string = &new(assign.Pin).Label
	var _ func(*assign.Pin) string = (*assign.Pin).String
	var _ *assign.Plan
	var _ *assign.Assignment = &new(assign.Plan).Assignment
	var _ *[]assign.Withheld = &new(assign.Plan).Withheld
	var _ *[]assign.Unmet = &new(assign.Plan).Unmet
	var _ func(*assign.Plan) assign.Plan = (*assign.Plan).Clone
	var _ func(*assign.Plan, string, string, int32) = (*assign.Plan).Give
	var _ func(*assign.Plan, string, int32, string) = (*assign.Plan).Move
	var _ func(*assign.Plan, string, int32) (member string, ok bool) = (*assign.Plan).Owner
	var _ *assign.PlanError
	var _ *[]assign.Violation = &new(assign.PlanError).Violations
	var _ func(*assign.PlanError) string = (*assign.PlanError).Error
	var _ func(*assign.PlanError) error = (*assign.PlanError).Unwrap
	var _ func() assign.Assignor = assign.Range
	var _ *assign.Rendezvous
	var _ *string = &new(assign.Rendezvous).ProtocolName
	var _ *float64 = &new(assign.Rendezvous).Bound
	var _ func(*assign.Rendezvous, assign.Group) (assign.Plan, error) = (*assign.Rendezvous).Assign
	var _ func(*assign.Rendezvous) string = (*assign.Rendezvous).Name
	var _ *assign.Review
	var _ func(*assign.Review, assign.Assignor) (assign.Plan, error) = (*assign.Review).Assign
	var _ func(*assign.Review, assign.Plan) assign.Stats = (*assign.Review).Measure
	var _ func(*assign.Review) (assign.Stats, bool) = (*assign.Review).MeasureValid
	var _ func(*assign.Review, assign.Plan) error = (*assign.Review).Validate
	var _ func(*assign.Review, assign.Plan) assign.Plan = (*assign.Review).Withhold
	var _ func(*assign.Review, assign.Plan) assign.Plan = (*assign.Review).WithholdValid
	var _ func() assign.Assignor = assign.RoundRobin
	var _ *assign.Rule
	var _ func(g assign.Group, a assign.Assignor, limit int) (plan assign.Plan, rounds int, err error) = assign.Settle
	var _ *assign.Stats
	var _ *int = &new(assign.Stats).Members
	var _ *int = &new(assign.Stats).Idle
	var _ *int = &new(assign.Stats).Partitions
	var _ *int = &new(assign.Stats).Withheld
	var _ *int = &new(assign.Stats).CountSpread
	var _ *int = &new(assign.Stats).TopicSpread
	var _ *float64 = &new(assign.Stats).MaxLoad
	var _ *float64 = &new(assign.Stats).MinLoad
	var _ *float64 = &new(assign.Stats).LowerBound
	var _ *int = &new(assign.Stats).MovedPartitions
	var _ *float64 = &new(assign.Stats).MovedWeight
	var _ *int = &new(assign.Stats).RackLocal
	var _ func() assign.Assignor = assign.Sticky
	var _ *assign.Topic
	var _ *string = &new(assign.Topic).Name
	var _ *int32 = &new(assign.Topic).Partitions
	var _ *[]float64 = &new(assign.Topic).Weights
	var _ *string = &new(assign.Topic).Class
	var _ *[][]string = &new(assign.Topic).Racks
	var _ func(*assign.Topic) []float64 = (*assign.Topic).EffectiveWeights
	var _ *assign.TopicPartitions
	var _ *string = &new(assign.TopicPartitions).Topic
	var _ *[]int32 = &new(assign.TopicPartitions).Partitions
	var _ *assign.Unmet
	var _ *string = &new(assign.Unmet).Topic
	var _ *int32 = &new(assign.Unmet).Partition
	var _ *assign.Constraint = &new(assign.Unmet).Constraint
	var _ *string = &new(assign.Unmet).Reason
	var _ func(g assign.Group, plan assign.Plan) error = assign.Validate
	var _ *assign.Violation
	var _ *assign.Rule = &new(assign.Violation).Rule
	var _ *string = &new(assign.Violation).Member
	var _ *string = &new(assign.Violation).Topic
	var _ *int32 = &new(assign.Violation).Partition
	var _ *string = &new(assign.Violation).Detail
	var _ *assign.Withheld
	var _ *string = &new(assign.Withheld).Topic
	var _ *int32 = &new(assign.Withheld).Partition
	var _ *string = &new(assign.Withheld).Member
	var _ *string = &new(assign.Withheld).Owner
	var _ *string = &new(assign.Withheld).Reason
	var _ func(g assign.Group, target assign.Plan) assign.Plan = assign.Withhold
	var _ func() []string = offline.Assignors
	var _ func(name string, o offline.Options) (assign.Assignor, error) = offline.Build
	var _ *offline.Counts
	var _ *int = &new(offline.Counts).Problems
	var _ *int = &new(offline.Counts).Failed
	var _ func() offline.Options = offline.DefaultOptions
	var _ *offline.Options
	var _ *bool = &new(offline.Options).PerTopic
	var _ *bool = &new(offline.Options).Racks
	var _ *bool = &new(offline.Options).FollowerFetching
	var _ *float64 = &new(offline.Options).Tolerance
	var _ *int = &new(offline.Options).MaxMoves
	var _ *[][]string = &new(offline.Options).CoPartition
	var _ *[]assign.Pin = &new(offline.Options).Pins
	var _ *offline.Outcome
	var _ *assign.Assignment = &new(offline.Outcome).Assignment
	var _ *offline.Stats = &new(offline.Outcome).Stats
	var _ *[]assign.Unmet = &new(offline.Outcome).Unmet
	var _ *assign.Assignment = &new(offline.Outcome).Settled
	var _ *int = &new(offline.Outcome).Rounds
	var _ func(line []byte) (offline.Problem, error) = offline.Parse
	var _ *offline.Problem
	var _ *string = &new(offline.Problem).ID
	var _ *assign.Group = &new(offline.Problem).Group
	var _ *[]string = &new(offline.Problem).Assignors
	var _ *offline.Options = &new(offline.Problem).Options
	var _ func(*offline.Problem) error = (*offline.Problem).Check
	var _ func(*offline.Problem) ([]byte, error) = (*offline.Problem).MarshalJSON
	var _ func(*offline.Problem, []byte) error = (*offline.Problem).UnmarshalJSON
	var _ *offline.Result
	var _ **string = &new(offline.Result).ID
	var _ *map[string]offline.Outcome = &new(offline.Result).Results
	var _ *error = &new(offline.Result).Err
	var _ func(*offline.Result) ([]byte, error) = (*offline.Result).MarshalJSON
	var _ *offline.Solver
	var _ *bool = &new(offline.Solver).Settle
	var _ func(*offline.Solver, context.Context, io.Reader, io.Writer) (offline.Counts, error) = (*offline.Solver).Run
	var _ func(*offline.Solver, offline.Problem) (map[string]offline.Outcome, error) = (*offline.Solver).Solve
	var _ *offline.Stats
	var _ *int64 = &new(offline.Stats).ElapsedNs
	var _ *assign.Stats = &new(offline.Stats).Stats
	var _ *watch.BrokerChange
	var _ *int32 = &new(watch.BrokerChange).Node
	var _ *bool = &new(watch.BrokerChange).Up
	var _ *string = &new(watch.BrokerChange).Address
	var _ *string = &new(watch.BrokerChange).WasAt
	var _ *watch.Cause
	var _ *watch.Config
	var _ *[]string = &new(watch.Config).Topics
	var _ *bool = &new(watch.Config).OnlyCoordinators
	var _ *time.Duration = &new(watch.Config).StallAfter
	var _ *time.Duration = &new(watch.Config).Patience
	var _ *watch.Controller
	var _ **int32 = &new(watch.Controller).Node
	var _ *int32 = &new(watch.Controller).Epoch
	var _ *watch.ControllerChange
	var _ **int32 = &new(watch.ControllerChange).From
	var _ **int32 = &new(watch.ControllerChange).To
	var _ **int32 = &new(watch.ControllerChange).FromEpoch
	var _ **int32 = &new(watch.ControllerChange).ToEpoch
	var _ *int32 = &new(watch.ControllerChange).Unseen
	var _ *watch.ControllerLook
	var _ *time.Time = &new(watch.ControllerLook).At
	var _ *watch.Controller = &new(watch.ControllerLook).Controller
	var _ *watch.CoordinatorChange
	var _ *string = &new(watch.CoordinatorChange).Group
	var _ *int32 = &new(watch.CoordinatorChange).Partition
	var _ **int32 = &new(watch.CoordinatorChange).From
	var _ **int32 = &new(watch.CoordinatorChange).To
	var _ *watch.Cause = &new(watch.CoordinatorChange).Cause
	var _ *[]string = &new(watch.CoordinatorChange).Evidence
	var _ *watch.Differ
	var _ func(*watch.Differ, watch.ControllerLook) []watch.Event = (*watch.Differ).Controller
	var _ func(*watch.Differ, []watch.Partition) = (*watch.Differ).Eligible
	var _ func(*watch.Differ, watch.FailedLook) []watch.Event = (*watch.Differ).Failed
	var _ func(*watch.Differ, []int32, time.Time) []watch.Event = (*watch.Differ).Gone
	var _ func(*watch.Differ, watch.GroupsLook) []watch.Event = (*watch.Differ).Groups
	var _ func(*watch.Differ, watch.OffsetsLook) []watch.Event = (*watch.Differ).Offsets
	var _ func(*watch.Differ, watch.PartitionsLook) []watch.Event = (*watch.Differ).Partitions
	var _ func(*watch.Differ, watch.RecordsLook) []watch.Event = (*watch.Differ).Records
	var _ func(*watch.Differ, string, *int32, string, time.Time) []watch.Event = (*watch.Differ).Saw
	var _ *watch.Elected
	var _ **string = &new(watch.Elected).Member
	var _ *int64 = &new(watch.Elected).Ballot
	var _ *bool = &new(watch.Elected).HandsOver
	var _ *int32 = &new(watch.Elected).Priority
	var _ *[]byte = &new(watch.Elected).Payload
	var _ **string = &new(watch.Elected).PayloadText
	var _ *watch.Event
	var _ *watch.Kind = &new(watch.Event).Kind
	var _ *time.Time = &new(watch.Event).At
	var _ *time.Time = &new(watch.Event).After
	var _ **watch.Snapshot = &new(watch.Event).Snapshot
	var _ **watch.BrokerChange = &new(watch.Event).Broker
	var _ **watch.ControllerChange = &new(watch.Event).Controller
	var _ **watch.LeaderChange = &new(watch.Event).Leader
	var _ **watch.TopicChange = &new(watch.Event).Topic
	var _ **watch.ISRChange = &new(watch.Event).ISR
	var _ **watch.CoordinatorChange = &new(watch.Event).Coordinator
	var _ **watch.GroupChange = &new(watch.Event).Group
	var _ **watch.GenerationChange = &new(watch.Event).Generation
	var _ **watch.LagChange = &new(watch.Event).Lag
	var _ **watch.SightChange = &new(watch.Event).Sight
	var _ *watch.FailedLook
	var _ *time.Time = &new(watch.FailedLook).Began
	var _ *time.Time = &new(watch.FailedLook).At
	var _ *string = &new(watch.FailedLook).Part
	var _ **int32 = &new(watch.FailedLook).Node
	var _ *string = &new(watch.FailedLook).Of
	var _ *string = &new(watch.FailedLook).Code
	var _ *string = &new(watch.FailedLook).Message
	var _ *watch.GenerationChange
	var _ *string = &new(watch.GenerationChange).Group
	var _ **int32 = &new(watch.GenerationChange).From
	var _ **int32 = &new(watch.GenerationChange).To
	var _ **int32 = &new(watch.GenerationChange).Unseen
	var _ *[]watch.MemberRef = &new(watch.GenerationChange).Joined
	var _ *[]watch.MemberRef = &new(watch.GenerationChange).Left
	var _ *int = &new(watch.GenerationChange).Members
	var _ **string = &new(watch.GenerationChange).FromLeader
	var _ **string = &new(watch.GenerationChange).ToLeader
	var _ **watch.Elected = &new(watch.GenerationChange).FromElected
	var _ **watch.Elected = &new(watch.GenerationChange).ToElected
	var _ **string = &new(watch.GenerationChange).Assignor
	var _ **int = &new(watch.GenerationChange).Moved
	var _ *watch.Span = &new(watch.GenerationChange).NotStable
	var _ *watch.Source = &new(watch.GenerationChange).Source
	var _ *watch.Group
	var _ *string = &new(watch.Group).Group
	var _ *string = &new(watch.Group).Type
	var _ *string = &new(watch.Group).State
	var _ *string = &new(watch.Group).ProtocolType
	var _ **string = &new(watch.Group).Assignor
	var _ **int32 = &new(watch.Group).Generation
	var _ **string = &new(watch.Group).Leader
	var _ **watch.Elected = &new(watch.Group).Elected
	var _ **int32 = &new(watch.Group).OffsetsPartition
	var _ *[]watch.Member = &new(watch.Group).Members
	var _ func(*watch.Group) bool = (*watch.Group).Settled
	var _ *watch.GroupChange
	var _ *string = &new(watch.GroupChange).Group
	var _ **string = &new(watch.GroupChange).From
	var _ **string = &new(watch.GroupChange).To
	var _ **string = &new(watch.GroupChange).FromType
	var _ **string = &new(watch.GroupChange).ToType
	var _ **int = &new(watch.GroupChange).Members
	var _ *[]watch.MemberRef = &new(watch.GroupChange).Joined
	var _ *watch.GroupRecord
	var _ *string = &new(watch.GroupRecord).Group
	var _ *time.Time = &new(watch.GroupRecord).Written
	var _ *time.Time = &new(watch.GroupRecord).Entered
	var _ *int32 = &new(watch.GroupRecord).Generation
	var _ **string = &new(watch.GroupRecord).Leader
	var _ **watch.Elected = &new(watch.GroupRecord).Elected
	var _ **string = &new(watch.GroupRecord).Protocol
	var _ *[]watch.Member = &new(watch.GroupRecord).Members
	var _ *bool = &new(watch.GroupRecord).Tombstone
	var _ *watch.GroupsLook
	var _ *time.Time = &new(watch.GroupsLook).At
	var _ *time.Time = &new(watch.GroupsLook).Answered
	var _ *int32 = &new(watch.GroupsLook).Node
	var _ *[]watch.Group = &new(watch.GroupsLook).Groups
	var _ *[]string = &new(watch.GroupsLook).Absent
	var _ *[]string = &new(watch.GroupsLook).Forgotten
	var _ *[]string = &new(watch.GroupsLook).Appeared
	var _ *watch.ISRChange
	var _ *string = &new(watch.ISRChange).Topic
	var _ *int32 = &new(watch.ISRChange).Partition
	var _ *[]int32 = &new(watch.ISRChange).Left
	var _ *[]int32 = &new(watch.ISRChange).Joined
	var _ *[]int32 = &new(watch.ISRChange).ISR
	var _ *[]int32 = &new(watch.ISRChange).Replicas
	var _ *[]int32 = &new(watch.ISRChange).WereReplicas
	var _ *watch.Kind
	var _ *watch.LagChange
	var _ *string = &new(watch.LagChange).Group
	var _ *string = &new(watch.LagChange).Topic
	var _ *int32 = &new(watch.LagChange).Partition
	var _ *bool = &new(watch.LagChange).Stalled
	var _ *int64 = &new(watch.LagChange).Committed
	var _ *int64 = &new(watch.LagChange).End
	var _ *int64 = &new(watch.LagChange).Lag
	var _ *watch.Millis = &new(watch.LagChange).For
	var _ **watch.MemberRef = &new(watch.LagChange).Owner
	var _ *watch.LeaderChange
	var _ *string = &new(watch.LeaderChange).Topic
	var _ *int32 = &new(watch.LeaderChange).Partition
	var _ **int32 = &new(watch.LeaderChange).From
	var _ **int32 = &new(watch.LeaderChange).To
	var _ **int32 = &new(watch.LeaderChange).FromEpoch
	var _ **int32 = &new(watch.LeaderChange).ToEpoch
	var _ *int32 = &new(watch.LeaderChange).Unseen
	var _ *watch.Cause = &new(watch.LeaderChange).Cause
	var _ *[]string = &new(watch.LeaderChange).Evidence
	var _ *watch.Member
	var _ *watch.MemberRef = &new(watch.Member).MemberRef
	var _ *[]string = &new(watch.Member).Topics
	var _ *[]watch.TopicPartitions = &new(watch.Member).Assigned
	var _ *[]watch.TopicPartitions = &new(watch.Member).Owned
	var _ **int32 = &new(watch.Member).JoinedWith
	var _ **int32 = &new(watch.Member).Epoch
	var _ **bool = &new(watch.Member).Classic
	var _ *string = &new(watch.Member).Unreadable
	var _ *watch.Millis = &new(watch.Member).SessionTimeout
	var _ *watch.Millis = &new(watch.Member).RebalanceTimeout
	var _ *bool = &new(watch.Member).UserData
	var _ *watch.MemberRef
	var _ *string = &new(watch.MemberRef).ID
	var _ **string = &new(watch.MemberRef).Instance
	var _ *string = &new(watch.MemberRef).ClientID
	var _ *string = &new(watch.MemberRef).Host
	var _ *watch.Millis
	var _ func(*watch.Millis) time.Duration = (*watch.Millis).Duration
	var _ func(*watch.Millis) ([]byte, error) = (*watch.Millis).MarshalJSON
	var _ func(*watch.Millis) string = (*watch.Millis).String
	var _ func(*watch.Millis, []byte) error = (*watch.Millis).UnmarshalJSON
	var _ func(config watch.Config) *watch.Differ = watch.NewDiffer
	var _ *watch.Offset
	var _ *string = &new(watch.Offset).Topic
	var _ *int32 = &new(watch.Offset).Partition
	var _ *int64 = &new(watch.Offset).Committed
	var _ *int64 = &new(watch.Offset).End
	var _ *watch.OffsetsLook
	var _ *time.Time = &new(watch.OffsetsLook).At
	var _ *string = &new(watch.OffsetsLook).Group
	var _ *[]watch.Offset = &new(watch.OffsetsLook).Offsets
	var _ *watch.Partition
	var _ *string = &new(watch.Partition).Topic
	var _ *[16]byte = &new(watch.Partition).TopicID
	var _ *int32 = &new(watch.Partition).Partition
	var _ **int32 = &new(watch.Partition).Leader
	var _ **int32 = &new(watch.Partition).LeaderEpoch
	var _ *[]int32 = &new(watch.Partition).Replicas
	var _ *[]int32 = &new(watch.Partition).ISR
	var _ *[]int32 = &new(watch.Partition).ELR
	var _ *[]int32 = &new(watch.Partition).LastKnownELR
	var _ *[]int32 = &new(watch.Partition).Offline
	var _ func(*watch.Partition) bool = (*watch.Partition).Degraded
	var _ *watch.PartitionsLook
	var _ *time.Time = &new(watch.PartitionsLook).At
	var _ *[]int32 = &new(watch.PartitionsLook).Brokers
	var _ *map[int32]string = &new(watch.PartitionsLook).Addresses
	var _ *[]watch.Partition = &new(watch.PartitionsLook).Partitions
	var _ *[]string = &new(watch.PartitionsLook).Unanswered
	var _ *watch.RecordsLook
	var _ *time.Time = &new(watch.RecordsLook).At
	var _ *time.Time = &new(watch.RecordsLook).Answered
	var _ *[]watch.GroupRecord = &new(watch.RecordsLook).Records
	var _ *[]int32 = &new(watch.RecordsLook).Begun
	var _ *[]int32 = &new(watch.RecordsLook).Partitions
	var _ *[]int32 = &new(watch.RecordsLook).Gaps
	var _ *watch.SightChange
	var _ *string = &new(watch.SightChange).Part
	var _ **int32 = &new(watch.SightChange).Node
	var _ *bool = &new(watch.SightChange).Lost
	var _ *watch.Millis = &new(watch.SightChange).For
	var _ *string = &new(watch.SightChange).Code
	var _ *string = &new(watch.SightChange).Message
	var _ *watch.Snapshot
	var _ *[]int32 = &new(watch.Snapshot).Brokers
	var _ *[]watch.Partition = &new(watch.Snapshot).Partitions
	var _ **watch.Controller = &new(watch.Snapshot).Controller
	var _ *[]watch.Group = &new(watch.Snapshot).Groups
	var _ *[]string = &new(watch.Snapshot).Absent
	var _ *[]string = &new(watch.Snapshot).AbsentTopics
	var _ func(all []watch.Partition) = watch.SortPartitions
	var _ *watch.Source
	var _ *watch.Span
	var _ *watch.Millis = &new(watch.Span).AtLeast
	var _ *watch.Millis = &new(watch.Span).AtMost
	var _ *watch.TopicChange
	var _ *string = &new(watch.TopicChange).Topic
	var _ **int = &new(watch.TopicChange).From
	var _ **int = &new(watch.TopicChange).To
	var _ *bool = &new(watch.TopicChange).Anew
	var _ *[]watch.Partition = &new(watch.TopicChange).Partitions
	var _ *watch.TopicPartitions
	var _ *string = &new(watch.TopicPartitions).Topic
	var _ *[]int32 = &new(watch.TopicPartitions).Partitions
	var _ *explain.Account
	var _ *explain.Cause = &new(explain.Account).Cause
	var _ **int = &new(explain.Account).Verdict
	var _ *int = &new(explain.Account).Rebalances
	var _ *[]time.Time = &new(explain.Account).At
	var _ *explain.Cause
	var _ *explain.Commit
	var _ *string = &new(explain.Commit).Topic
	var _ *int32 = &new(explain.Commit).Partition
	var _ *int64 = &new(explain.Commit).Offset
	var _ func(group string, observations []explain.Observation, limits explain.Limits) explain.Diagnosis = explain.Diagnose
	var _ *explain.Diagnosis
	var _ *string = &new(explain.Diagnosis).Group
	var _ *time.Time = &new(explain.Diagnosis).From
	var _ *time.Time = &new(explain.Diagnosis).To
	var _ *[]explain.Source = &new(explain.Diagnosis).Sources
	var _ *int = &new(explain.Diagnosis).Rebalances
	var _ *int = &new(explain.Diagnosis).Unseen
	var _ *[]explain.Account = &new(explain.Diagnosis).Accounts
	var _ *watch.Millis = &new(explain.Diagnosis).NotStable
	var _ *string = &new(explain.Diagnosis).State
	var _ **int = &new(explain.Diagnosis).Members
	var _ *[]explain.Verdict = &new(explain.Diagnosis).Verdicts
	var _ *[]string = &new(explain.Diagnosis).Unknown
	var _ *explain.Evidence
	var _ *time.Time = &new(explain.Evidence).At
	var _ *explain.Source = &new(explain.Evidence).Source
	var _ *string = &new(explain.Evidence).Text
	var _ *explain.Heard
	var _ *[]explain.Observation = &new(explain.Heard).Said
	var _ *int = &new(explain.Heard).Lines
	var _ *int = &new(explain.Heard).Skipped
	var _ *int = &new(explain.Heard).Early
	var _ *map[string]int = &new(explain.Heard).Others
	var _ *int = &new(explain.Heard).MoreOthers
	var _ func(*explain.Heard, string) string = (*explain.Heard).Without
	var _ *explain.Limits
	var _ *time.Duration = &new(explain.Limits).Slow
	var _ *time.Duration = &new(explain.Limits).SlowPlan
	var _ *explain.Observation
	var _ *time.Time = &new(explain.Observation).At
	var _ *explain.Source = &new(explain.Observation).Source
	var _ **watch.Group = &new(explain.Observation).Look
	var _ *bool = &new(explain.Observation).Absent
	var _ **watch.GroupRecord = &new(explain.Observation).Record
	var _ **explain.Commit = &new(explain.Observation).Commit
	var _ **explain.TopicSize = &new(explain.Observation).Topic
	var _ **explain.Said = &new(explain.Observation).Said
	var _ func(r io.Reader, group string, since time.Time) (heard explain.Heard, err error) = explain.ReadSaid
	var _ *explain.Said
	var _ *string = &new(explain.Said).Member
	var _ *string = &new(explain.Said).Instance
	var _ *string = &new(explain.Said).ClientID
	var _ *string = &new(explain.Said).Host
	var _ *string = &new(explain.Said).Kind
	var _ *string = &new(explain.Said).Subject
	var _ *int32 = &new(explain.Said).Generation
	var _ *string = &new(explain.Said).Error
	var _ *string = &new(explain.Said).Protocol
	var _ *[]string = &new(explain.Said).Topics
	var _ *string = &new(explain.Said).State
	var _ *watch.Millis = &new(explain.Said).SessionTimeout
	var _ *watch.Millis = &new(explain.Said).RebalanceTimeout
	var _ *[]explain.SaidCause = &new(explain.Said).Causes
	var _ *explain.SaidCause
	var _ *string = &new(explain.SaidCause).Kind
	var _ *string = &new(explain.SaidCause).Member
	var _ *string = &new(explain.SaidCause).Topic
	var _ *string = &new(explain.SaidCause).Detail
	var _ func(*explain.SaidCause) string = (*explain.SaidCause).String
	var _ *explain.Source
	var _ *explain.Sureness
	var _ *explain.TopicSize
	var _ *string = &new(explain.TopicSize).Topic
	var _ *int = &new(explain.TopicSize).Partitions
	var _ *explain.Verdict
	var _ *explain.Cause = &new(explain.Verdict).Cause
	var _ *explain.Sureness = &new(explain.Verdict).Sure
	var _ *[]watch.MemberRef = &new(explain.Verdict).Members
	var _ *string = &new(explain.Verdict).Says
	var _ *string = &new(explain.Verdict).Do
	var _ *[]explain.Evidence = &new(explain.Verdict).Evidence
	var _ *int = &new(explain.Verdict).Explains
	var _ *int = &new(explain.Verdict).Prolongs
	var _ func(a predict.Step, b predict.Step) predict.Step = predict.Both
	var _ *predict.Broker
	var _ *int32 = &new(predict.Broker).ID
	var _ *string = &new(predict.Broker).Rack
	var _ *bool = &new(predict.Broker).Fenced
	var _ *bool = &new(predict.Broker).Down
	var _ *bool = &new(predict.Broker).Stale
	var _ *bool = &new(predict.Broker).Clean
	var _ *predict.Change
	var _ *predict.TopicPartition = &new(predict.Change).TopicPartition
	var _ **int32 = &new(predict.Change).From
	var _ **int32 = &new(predict.Change).To
	var _ *predict.Rule = &new(predict.Change).Reason
	var _ *[]int32 = &new(predict.Change).Alternatives
	var _ *predict.Cluster
	var _ *[]predict.Broker = &new(predict.Cluster).Brokers
	var _ *[]predict.Voter = &new(predict.Cluster).Voters
	var _ *[]int32 = &new(predict.Cluster).Observers
	var _ **int32 = &new(predict.Cluster).Controller
	var _ *bool = &new(predict.Cluster).ELR
	var _ *[]predict.Partition = &new(predict.Cluster).Partitions
	var _ *[]predict.Group = &new(predict.Cluster).Groups
	var _ func(*predict.Cluster, string) []int32 = (*predict.Cluster).InRack
	var _ *predict.Controller
	var _ **int32 = &new(predict.Controller).From
	var _ *[]int32 = &new(predict.Controller).Candidates
	var _ *predict.Quorum = &new(predict.Controller).Quorum
	var _ *predict.CoordinatorChange
	var _ *string = &new(predict.CoordinatorChange).Group
	var _ *int32 = &new(predict.CoordinatorChange).Partition
	var _ **int32 = &new(predict.CoordinatorChange).From
	var _ **int32 = &new(predict.CoordinatorChange).To
	var _ *[]int32 = &new(predict.CoordinatorChange).Alternatives
	var _ func(nodes ...int32) predict.Step = predict.Crash
	var _ func(racks ...string) predict.Step = predict.CrashRacks
	var _ func(partitions ...predict.TopicPartition) predict.Step = predict.ElectPreferred
	var _ func(partitions ...predict.TopicPartition) predict.Step = predict.ElectUnclean
	var _ *predict.Election
	var _ *predict.TopicPartition = &new(predict.Election).TopicPartition
	var _ **int32 = &new(predict.Election).From
	var _ **int32 = &new(predict.Election).To
	var _ *predict.Rule = &new(predict.Election).Reason
	var _ *predict.ElectionResult = &new(predict.Election).Result
	var _ *predict.ElectionResult
	var _ *error = &predict.ErrUnknownNode
	var _ *error = &predict.ErrUnknownRack
	var _ *predict.Group
	var _ *string = &new(predict.Group).Name
	var _ *int32 = &new(predict.Group).Partition
	var _ *predict.Idle
	var _ *int = &new(predict.Idle).Step
	var _ *int32 = &new(predict.Idle).Node
	var _ *bool = &new(predict.Idle).Down
	var _ *predict.OfflinePartition
	var _ *predict.TopicPartition = &new(predict.OfflinePartition).TopicPartition
	var _ *bool = &new(predict.OfflinePartition).Already
	var _ *predict.Outcome
	var _ *[]predict.Change = &new(predict.Outcome).Partitions
	var _ *[]predict.CoordinatorChange = &new(predict.Outcome).Coordinators
	var _ *predict.Controller = &new(predict.Outcome).Controller
	var _ *[]predict.OfflinePartition = &new(predict.Outcome).Offline
	var _ *[]predict.UnderMinISR = &new(predict.Outcome).UnderMinISR
	var _ *[]predict.Election = &new(predict.Outcome).Elections
	var _ *[]predict.Idle = &new(predict.Outcome).Idle
	var _ *predict.Cluster = &new(predict.Outcome).After
	var _ *predict.Partition
	var _ *string = &new(predict.Partition).Topic
	var _ *int32 = &new(predict.Partition).Partition
	var _ *[]int32 = &new(predict.Partition).Replicas
	var _ *int32 = &new(predict.Partition).Leader
	var _ *[]int32 = &new(predict.Partition).ISR
	var _ *[]int32 = &new(predict.Partition).ELR
	var _ *[]int32 = &new(predict.Partition).LastKnownELR
	var _ *int = &new(predict.Partition).MinISR
	var _ *bool = &new(predict.Partition).Unclean
	var _ *[]int32 = &new(predict.Partition).FailedReplicas
	var _ *predict.Quorum
	var _ *[]int32 = &new(predict.Quorum).Voters
	var _ *[]int32 = &new(predict.Quorum).Up
	var _ **int = &new(predict.Quorum).Majority
	var _ **bool = &new(predict.Quorum).Kept
	var _ func(nodes ...int32) predict.Step = predict.Return
	var _ func(racks ...string) predict.Step = predict.ReturnRacks
	var _ func(c predict.Cluster, steps ...predict.Step) (predict.Rolling, error) = predict.Roll
	var _ *predict.Rolling
	var _ *predict.Outcome = &new(predict.Rolling).Outcome
	var _ *[]predict.Round = &new(predict.Rolling).Rounds
	var _ *predict.Round
	var _ *[]int32 = &new(predict.Round).Nodes
	var _ *predict.Outcome = &new(predict.Round).Outcome
	var _ *predict.Rule
	var _ func() []predict.Rule = predict.Rules
	var _ func(c predict.Cluster, steps ...predict.Step) (predict.Outcome, error) = predict.Run
	var _ *predict.Step
	var _ func(nodes ...int32) predict.Step = predict.Stop
	var _ func(racks ...string) predict.Step = predict.StopRacks
	var _ *predict.TopicPartition
	var _ *string = &new(predict.TopicPartition).Topic
	var _ *int32 = &new(predict.TopicPartition).Partition
	var _ *predict.UnderMinISR
	var _ *predict.TopicPartition = &new(predict.UnderMinISR).TopicPartition
	var _ *int = &new(predict.UnderMinISR).InSync
	var _ *int = &new(predict.UnderMinISR).MinISR
	var _ *bool = &new(predict.UnderMinISR).Already
	var _ *predict.Voter
	var _ *int32 = &new(predict.Voter).ID
	var _ *bool = &new(predict.Voter).Down
	var _ *inspect.Answer[int]
	var _ **string = &new(inspect.Answer[int]).ClusterID
	var _ *time.Time = &new(inspect.Answer[int]).ObservedAt
	var _ *int = &new(inspect.Answer[int]).Data
	var _ *[]inspect.Problem = &new(inspect.Answer[int]).Warnings
	var _ *[]inspect.Problem = &new(inspect.Answer[int]).Errors
	var _ func(*inspect.Answer[int]) error = (*inspect.Answer[int]).Err
	var _ *inspect.Broker
	var _ *int32 = &new(inspect.Broker).ID
	var _ *bool = &new(inspect.Broker).Up
	var _ **string = &new(inspect.Broker).Host
	var _ **int32 = &new(inspect.Broker).Port
	var _ **string = &new(inspect.Broker).Rack
	var _ *inspect.BrokerLoad = &new(inspect.Broker).BrokerLoad
	var _ *inspect.BrokerLoad
	var _ **int = &new(inspect.BrokerLoad).Leads
	var _ **int = &new(inspect.BrokerLoad).Preferred
	var _ **int = &new(inspect.BrokerLoad).Replicas
	var _ **float64 = &new(inspect.BrokerLoad).Skew
	var _ *inspect.Candidacy
	var _ *bool = &new(inspect.Candidacy).Candidate
	var _ *int32 = &new(inspect.Candidacy).Priority
	var _ *bool = &new(inspect.Candidacy).TakesOver
	var _ *[]byte = &new(inspect.Candidacy).Payload
	var _ **string = &new(inspect.Candidacy).PayloadText
	var _ *inspect.Code
	var _ *inspect.Controller
	var _ **string = &new(inspect.Controller).Mode
	var _ **int32 = &new(inspect.Controller).Node
	var _ **int32 = &new(inspect.Controller).Epoch
	var _ **string = &new(inspect.Controller).Source
	var _ **bool = &new(inspect.Controller).Dynamic
	var _ **int64 = &new(inspect.Controller).HighWatermark
	var _ *[]inspect.QuorumNode = &new(inspect.Controller).Voters
	var _ *[]inspect.QuorumNode = &new(inspect.Controller).Observers
	var _ **inspect.ZooKeeper = &new(inspect.Controller).ZooKeeper
	var _ *inspect.Coordinator
	var _ *string = &new(inspect.Coordinator).Kind
	var _ *string = &new(inspect.Coordinator).Name
	var _ *string = &new(inspect.Coordinator).Topic
	var _ *int32 = &new(inspect.Coordinator).Hash
	var _ **int32 = &new(inspect.Coordinator).Partition
	var _ **int32 = &new(inspect.Coordinator).PartitionCount
	var _ **int32 = &new(inspect.Coordinator).Leader
	var _ **int32 = &new(inspect.Coordinator).LeaderEpoch
	var _ *[]int32 = &new(inspect.Coordinator).ISR
	var _ **int32 = &new(inspect.Coordinator).Coordinator
	var _ **bool = &new(inspect.Coordinator).Agrees
	var _ func() inspect.Option = inspect.CreateInternalTopics
	var _ *inspect.Elected
	var _ **string = &new(inspect.Elected).Member
	var _ *int64 = &new(inspect.Elected).Ballot
	var _ *bool = &new(inspect.Elected).HandsOver
	var _ *int32 = &new(inspect.Elected).Priority
	var _ *[]byte = &new(inspect.Elected).Payload
	var _ **string = &new(inspect.Elected).PayloadText
	var _ *inspect.Endpoint
	var _ *string = &new(inspect.Endpoint).Listener
	var _ *string = &new(inspect.Endpoint).Host
	var _ *int32 = &new(inspect.Endpoint).Port
	var _ *inspect.Explaining
	var _ *time.Duration = &new(inspect.Explaining).For
	var _ *<-chan struct{} = &new(inspect.Explaining).Stop
	var _ *time.Duration = &new(inspect.Explaining).Since
	var _ *func(ctx context.Context, since time.Time) ([]explain.Observation, error) = &new(inspect.Explaining).Said
	var _ *bool = &new(inspect.Explaining).NoLog
	var _ *explain.Limits = &new(inspect.Explaining).Limits
	var _ *inspect.Group
	var _ *string = &new(inspect.Group).Group
	var _ **string = &new(inspect.Group).Type
	var _ **string = &new(inspect.Group).State
	var _ **string = &new(inspect.Group).ProtocolType
	var _ **string = &new(inspect.Group).Assignor
	var _ **int32 = &new(inspect.Group).Generation
	var _ **int32 = &new(inspect.Group).Epoch
	var _ **int32 = &new(inspect.Group).TargetEpoch
	var _ **time.Time = &new(inspect.Group).Since
	var _ *[]inspect.HoldUp = &new(inspect.Group).HeldUpBy
	var _ **inspect.GroupLag = &new(inspect.Group).Lag
	var _ **string = &new(inspect.Group).Leader
	var _ **inspect.Elected = &new(inspect.Group).Elected
	var _ **int32 = &new(inspect.Group).Coordinator
	var _ **int32 = &new(inspect.Group).OffsetsPartition
	var _ *[]inspect.Member = &new(inspect.Group).Members
	var _ *inspect.GroupDetails
	var _ *bool = &new(inspect.GroupDetails).Log
	var _ *bool = &new(inspect.GroupDetails).Lag
	var _ *inspect.GroupLag
	var _ *int64 = &new(inspect.GroupLag).Records
	var _ *int64 = &new(inspect.GroupLag).StableRecords
	var _ *int = &new(inspect.GroupLag).Uncommitted
	var _ *int = &new(inspect.GroupLag).Unknown
	var _ *int64 = &new(inspect.GroupLag).Lost
	var _ *[]inspect.PartitionLag = &new(inspect.GroupLag).Partitions
	var _ func(group string) int32 = inspect.Hash
	var _ *inspect.HoldUp
	var _ *string = &new(inspect.HoldUp).Member
	var _ **int32 = &new(inspect.HoldUp).Epoch
	var _ *[]inspect.TopicPartitions = &new(inspect.HoldUp).Revoke
	var _ *[]string = &new(inspect.HoldUp).Waiting
	var _ *inspect.Inspector
	var _ func(*inspect.Inspector, context.Context) (inspect.Answer[[]inspect.Broker], error) = (*inspect.Inspector).Brokers
	var _ func(*inspect.Inspector, context.Context) (inspect.Answer[inspect.Controller], error) = (*inspect.Inspector).Controller
	var _ func(*inspect.Inspector, context.Context, ...string) (inspect.Answer[[]inspect.Coordinator], error) = (*inspect.Inspector).Coordinators
	var _ func(*inspect.Inspector, context.Context, inspect.GroupDetails, ...string) (inspect.Answer[[]inspect.Group], error) = (*inspect.Inspector).DescribeGroups
	var _ func(*inspect.Inspector, context.Context) (inspect.Answer[predict.Cluster], error) = (*inspect.Inspector).ElectionState
	var _ func(*inspect.Inspector, context.Context, string, inspect.Explaining) (inspect.Answer[explain.Diagnosis], error) = (*inspect.Inspector).Explain
	var _ func(*inspect.Inspector, context.Context, ...string) (inspect.Answer[[]inspect.Group], error) = (*inspect.Inspector).Groups
	var _ func(*inspect.Inspector, context.Context, string, inspect.LogRange) (inspect.Answer[*inspect.OffsetsHistory], error) = (*inspect.Inspector).OffsetsLog
	var _ func(*inspect.Inspector, context.Context, ...string) (inspect.Answer[[]inspect.Partition], error) = (*inspect.Inspector).Partitions
	var _ func(*inspect.Inspector, context.Context, ...predict.Step) (inspect.Answer[predict.Outcome], error) = (*inspect.Inspector).Predict
	var _ func(*inspect.Inspector, context.Context, ...predict.Step) (inspect.Answer[predict.Rolling], error) = (*inspect.Inspector).PredictRolling
	var _ func(*inspect.Inspector, context.Context, ...string) (inspect.Answer[[]inspect.Coordinator], error) = (*inspect.Inspector).ShareCoordinators
	var _ func(*inspect.Inspector, context.Context, ...string) (inspect.Answer[[]inspect.Coordinator], error) = (*inspect.Inspector).TransactionCoordinators
	var _ func(*inspect.Inspector, context.Context, inspect.Watched) iter.Seq2[watch.Event, error] = (*inspect.Inspector).Watch
	var _ func() inspect.Option = inspect.InternalTopics
	var _ func(up []int32, partitions []inspect.Partition) map[int32]inspect.BrokerLoad = inspect.LoadOf
	var _ func(records int64, bytes int64, wait time.Duration) inspect.Option = inspect.LogBudget
	var _ *inspect.LogEntry
	var _ *int64 = &new(inspect.LogEntry).Offset
	var _ *time.Time = &new(inspect.LogEntry).Timestamp
	var _ *inspect.LogKind = &new(inspect.LogEntry).Kind
	var _ **string = &new(inspect.LogEntry).Type
	var _ *bool = &new(inspect.LogEntry).Deleted
	var _ **string = &new(inspect.LogEntry).Member
	var _ **string = &new(inspect.LogEntry).Unreadable
	var _ **inspect.LoggedGeneration = &new(inspect.LogEntry).Generation
	var _ **inspect.LoggedCommit = &new(inspect.LogEntry).Commit
	var _ **inspect.Transaction = &new(inspect.LogEntry).Transaction
	var _ **int32 = &new(inspect.LogEntry).Epoch
	var _ **inspect.LoggedMember = &new(inspect.LogEntry).Details
	var _ **inspect.LoggedAssignment = &new(inspect.LogEntry).Assignment
	var _ **inspect.LoggedTopics = &new(inspect.LogEntry).Topics
	var _ **inspect.LoggedShareState = &new(inspect.LogEntry).ShareState
	var _ *inspect.LogKind
	var _ *inspect.LogRange
	var _ *time.Time = &new(inspect.LogRange).Since
	var _ *int64 = &new(inspect.LogRange).From
	var _ *[]inspect.LogKind = &new(inspect.LogRange).Kinds
	var _ *int = &new(inspect.LogRange).Limit
	var _ *inspect.LoggedAssignment
	var _ **int32 = &new(inspect.LoggedAssignment).Epoch
	var _ **int32 = &new(inspect.LoggedAssignment).PreviousEpoch
	var _ **string = &new(inspect.LoggedAssignment).State
	var _ *[]inspect.TopicPartitions = &new(inspect.LoggedAssignment).Assigned
	var _ *[]inspect.TopicPartitions = &new(inspect.LoggedAssignment).Revoking
	var _ **inspect.LoggedTasks = &new(inspect.LoggedAssignment).Tasks
	var _ *inspect.LoggedCommit
	var _ *string = &new(inspect.LoggedCommit).Topic
	var _ *int32 = &new(inspect.LoggedCommit).Partition
	var _ **int64 = &new(inspect.LoggedCommit).Offset
	var _ **int32 = &new(inspect.LoggedCommit).LeaderEpoch
	var _ *string = &new(inspect.LoggedCommit).Metadata
	var _ **time.Time = &new(inspect.LoggedCommit).CommittedAt
	var _ *inspect.LoggedGeneration
	var _ *int32 = &new(inspect.LoggedGeneration).Generation
	var _ **string = &new(inspect.LoggedGeneration).ProtocolType
	var _ **string = &new(inspect.LoggedGeneration).Assignor
	var _ **string = &new(inspect.LoggedGeneration).Leader
	var _ **inspect.Elected = &new(inspect.LoggedGeneration).Elected
	var _ **time.Time = &new(inspect.LoggedGeneration).Since
	var _ *[]inspect.LoggedMember = &new(inspect.LoggedGeneration).Members
	var _ *[]string = &new(inspect.LoggedGeneration).Joined
	var _ *[]string = &new(inspect.LoggedGeneration).Left
	var _ *inspect.LoggedMember
	var _ *string = &new(inspect.LoggedMember).ID
	var _ **string = &new(inspect.LoggedMember).Instance
	var _ **string = &new(inspect.LoggedMember).Rack
	var _ *string = &new(inspect.LoggedMember).ClientID
	var _ *string = &new(inspect.LoggedMember).Host
	var _ **int32 = &new(inspect.LoggedMember).SessionTimeout
	var _ **int32 = &new(inspect.LoggedMember).RebalanceTimeout
	var _ *[]string = &new(inspect.LoggedMember).Topics
	var _ **string = &new(inspect.LoggedMember).Pattern
	var _ *[]inspect.TopicPartitions = &new(inspect.LoggedMember).Owned
	var _ *[]inspect.TopicPartitions = &new(inspect.LoggedMember).Assigned
	var _ **string = &new(inspect.LoggedMember).Assignor
	var _ *bool = &new(inspect.LoggedMember).Classic
	var _ **inspect.Traits = &new(inspect.LoggedMember).Traits
	var _ **string = &new(inspect.LoggedMember).ProcessID
	var _ *map[string]string = &new(inspect.LoggedMember).Tags
	var _ *inspect.LoggedShareState
	var _ *[]inspect.TopicPartitions = &new(inspect.LoggedShareState).Initializing
	var _ *[]inspect.TopicPartitions = &new(inspect.LoggedShareState).Initialized
	var _ *[]string = &new(inspect.LoggedShareState).Deleting
	var _ *inspect.LoggedTasks
	var _ *[]inspect.TopicPartitions = &new(inspect.LoggedTasks).Active
	var _ *[]inspect.TopicPartitions = &new(inspect.LoggedTasks).Standby
	var _ *[]inspect.TopicPartitions = &new(inspect.LoggedTasks).Warmup
	var _ *[]inspect.TopicPartitions = &new(inspect.LoggedTasks).Revoking
	var _ *inspect.LoggedTopics
	var _ **string = &new(inspect.LoggedTopics).Pattern
	var _ *[]string = &new(inspect.LoggedTopics).Topics
	var _ *inspect.Member
	var _ *string = &new(inspect.Member).ID
	var _ **string = &new(inspect.Member).Instance
	var _ *string = &new(inspect.Member).ClientID
	var _ *string = &new(inspect.Member).Host
	var _ **string = &new(inspect.Member).Rack
	var _ **bool = &new(inspect.Member).Leader
	var _ **int32 = &new(inspect.Member).Epoch
	var _ *[]string = &new(inspect.Member).Topics
	var _ *[]inspect.TopicPartitions = &new(inspect.Member).Assigned
	var _ *[]inspect.TopicPartitions = &new(inspect.Member).Owned
	var _ *[]inspect.TopicPartitions = &new(inspect.Member).Target
	var _ **bool = &new(inspect.Member).Classic
	var _ **inspect.Traits = &new(inspect.Member).Traits
	var _ **inspect.Candidacy = &new(inspect.Member).Candidacy
	var _ **int64 = &new(inspect.Member).Lag
	var _ *inspect.Migration
	var _ *string = &new(inspect.Migration).Stage
	var _ **int32 = &new(inspect.Migration).Controller
	var _ **int32 = &new(inspect.Migration).ControllerEpoch
	var _ **int64 = &new(inspect.Migration).MetadataOffset
	var _ **int32 = &new(inspect.Migration).MetadataEpoch
	var _ **time.Time = &new(inspect.Migration).Written
	var _ func(client *kgo.Client, options ...inspect.Option) *inspect.Inspector = inspect.New
	var _ *inspect.OffsetsHistory
	var _ *string = &new(inspect.OffsetsHistory).Group
	var _ *int32 = &new(inspect.OffsetsHistory).Partition
	var _ *int64 = &new(inspect.OffsetsHistory).Start
	var _ *int64 = &new(inspect.OffsetsHistory).End
	var _ *int64 = &new(inspect.OffsetsHistory).From
	var _ *bool = &new(inspect.OffsetsHistory).Complete
	var _ *[]inspect.LogEntry = &new(inspect.OffsetsHistory).Entries
	var _ *int64 = &new(inspect.OffsetsHistory).Records
	var _ *int64 = &new(inspect.OffsetsHistory).Others
	var _ *[]inspect.UnknownRecords = &new(inspect.OffsetsHistory).Unknown
	var _ func(group string, partitions int32) int32 = inspect.OffsetsPartition
	var _ *inspect.Option
	var _ *inspect.Partition
	var _ *string = &new(inspect.Partition).Topic
	var _ *int32 = &new(inspect.Partition).Partition
	var _ **int32 = &new(inspect.Partition).Leader
	var _ **int32 = &new(inspect.Partition).LeaderEpoch
	var _ **int32 = &new(inspect.Partition).Preferred
	var _ *[]int32 = &new(inspect.Partition).Replicas
	var _ *[]*string = &new(inspect.Partition).Racks
	var _ *[]int32 = &new(inspect.Partition).ISR
	var _ *[]int32 = &new(inspect.Partition).ELR
	var _ *[]int32 = &new(inspect.Partition).LastKnownELR
	var _ *bool = &new(inspect.Partition).Offline
	var _ *[]int32 = &new(inspect.Partition).OfflineReplicas
	var _ *bool = &new(inspect.Partition).UnderReplicated
	var _ **int32 = &new(inspect.Partition).MinISR
	var _ **bool = &new(inspect.Partition).UnderMinISR
	var _ func(*inspect.Partition) bool = (*inspect.Partition).NotPreferred
	var _ *inspect.PartitionLag
	var _ *string = &new(inspect.PartitionLag).Topic
	var _ *int32 = &new(inspect.PartitionLag).Partition
	var _ **string = &new(inspect.PartitionLag).Member
	var _ **int64 = &new(inspect.PartitionLag).Committed
	var _ *bool = &new(inspect.PartitionLag).Uncommitted
	var _ **int64 = &new(inspect.PartitionLag).Start
	var _ **int64 = &new(inspect.PartitionLag).Stable
	var _ **int64 = &new(inspect.PartitionLag).End
	var _ **int64 = &new(inspect.PartitionLag).Lag
	var _ **int64 = &new(inspect.PartitionLag).StableLag
	var _ *int64 = &new(inspect.PartitionLag).Lost
	var _ *inspect.Problem
	var _ *inspect.Code = &new(inspect.Problem).Code
	var _ *string = &new(inspect.Problem).Target
	var _ *string = &new(inspect.Problem).Message
	var _ *error = &new(inspect.Problem).Cause
	var _ func(*inspect.Problem) string = (*inspect.Problem).Error
	var _ func(*inspect.Problem) error = (*inspect.Problem).Unwrap
	var _ *inspect.QuorumNode
	var _ *int32 = &new(inspect.QuorumNode).Node
	var _ **string = &new(inspect.QuorumNode).Directory
	var _ **int64 = &new(inspect.QuorumNode).LogEndOffset
	var _ **int64 = &new(inspect.QuorumNode).Lag
	var _ **time.Time = &new(inspect.QuorumNode).LastFetch
	var _ **time.Time = &new(inspect.QuorumNode).LastCaughtUp
	var _ *[]inspect.Endpoint = &new(inspect.QuorumNode).Endpoints
	var _ func(group string, topicID [16]byte, partition int32) string = inspect.ShareKey
	var _ func() inspect.Option = inspect.SkipGroups
	var _ func() inspect.Option = inspect.SkipMinISR
	var _ *inspect.TopicPartitions
	var _ *string = &new(inspect.TopicPartitions).Topic
	var _ *[]int32 = &new(inspect.TopicPartitions).Partitions
	var _ *inspect.Traits
	var _ *float64 = &new(inspect.Traits).Capacity
	var _ *int32 = &new(inspect.Traits).MaxPartitions
	var _ *float64 = &new(inspect.Traits).MaxWeight
	var _ *map[string]string = &new(inspect.Traits).Labels
	var _ *bool = &new(inspect.Traits).Draining
	var _ *inspect.Transaction
	var _ *int64 = &new(inspect.Transaction).ProducerID
	var _ *int16 = &new(inspect.Transaction).ProducerEpoch
	var _ *string = &new(inspect.Transaction).Outcome
	var _ *inspect.UnknownRecords
	var _ **int16 = &new(inspect.UnknownRecords).Type
	var _ *bool = &new(inspect.UnknownRecords).Known
	var _ *int64 = &new(inspect.UnknownRecords).Count
	var _ *int64 = &new(inspect.UnknownRecords).Newest
	var _ *inspect.Watched
	var _ *bool = &new(inspect.Watched).Elections
	var _ *bool = &new(inspect.Watched).Groups
	var _ *[]string = &new(inspect.Watched).Topics
	var _ *[]string = &new(inspect.Watched).GroupNames
	var _ *float64 = &new(inspect.Watched).Rate
	var _ **kgo.Client = &new(inspect.Watched).Controllers
	var _ *time.Duration = &new(inspect.Watched).StallAfter
	var _ *inspect.ZooKeeper
	var _ **time.Time = &new(inspect.ZooKeeper).Since
	var _ **int32 = &new(inspect.ZooKeeper).KRaftEpoch
	var _ *[]int32 = &new(inspect.ZooKeeper).Brokers
	var _ **inspect.Migration = &new(inspect.ZooKeeper).Migration
	var _ *act.Actor
	var _ func(*act.Actor, context.Context, act.Kind, ...predict.TopicPartition) (inspect.Answer[[]act.Election], error) = (*act.Actor).Elect
	var _ func(*act.Actor, context.Context, act.Kind, ...predict.TopicPartition) (inspect.Answer[[]act.Election], error) = (*act.Actor).Preview
	var _ *act.Consent
	var _ *act.Election
	var _ *predict.TopicPartition = &new(act.Election).TopicPartition
	var _ **int32 = &new(act.Election).From
	var _ **int32 = &new(act.Election).Predicted
	var _ *predict.Rule = &new(act.Election).Reason
	var _ **int32 = &new(act.Election).To
	var _ *predict.ElectionResult = &new(act.Election).Result
	var _ *bool = &new(act.Election).Done
	var _ func(*act.Election) string = (*act.Election).String
	var _ *error = &act.ErrConsent
	var _ *act.Kind
	var _ func(*act.Kind) string = (*act.Kind).String
	var _ func(client *kgo.Client) *act.Actor = act.New
	var _ func() act.Kind = act.Preferred
	var _ func(consent act.Consent) act.Kind = act.Unclean
	var _ *live.Group
	var _ *inspect.Group = &new(live.Group).Seen
	var _ *assign.Group = &new(live.Group).Problem
	var _ *live.Options
	var _ *bool = &new(live.Options).WeighLag
	var _ func(ctx context.Context, in *inspect.Inspector, group string, options live.Options) (inspect.Answer[*live.Group], error) = live.Read
	var _ func(ctx context.Context, connect string, options ...zk.Option) (inspect.Answer[inspect.Controller], error) = zk.Controller
	var _ func(user string, password string) zk.Option = zk.Digest
	var _ *zk.Event
	var _ *zk.Kind = &new(zk.Event).Kind
	var _ *time.Time = &new(zk.Event).At
	var _ **int32 = &new(zk.Event).From
	var _ **int32 = &new(zk.Event).To
	var _ *int = &new(zk.Event).Missed
	var _ *[]int32 = &new(zk.Event).Up
	var _ *[]int32 = &new(zk.Event).Down
	var _ *inspect.Controller = &new(zk.Event).Controller
	var _ **inspect.Problem = &new(zk.Event).Problem
	var _ *zk.Kind
	var _ *zk.Option
	var _ func(config *tls.Config) zk.Option = zk.TLS
	var _ func(ctx context.Context, connect string, options ...zk.Option) iter.Seq2[zk.Event, error] = zk.Watch
	var _ *member.Cause
	var _ *member.CauseKind = &new(member.Cause).Kind
	var _ *string = &new(member.Cause).Member
	var _ *string = &new(member.Cause).Topic
	var _ *string = &new(member.Cause).Detail
	var _ func(*member.Cause) string = (*member.Cause).String
	var _ *member.CauseKind
	var _ *member.Config
	var _ *string = &new(member.Config).Group
	var _ *[]string = &new(member.Config).Topics
	var _ *member.HooksConfig = &new(member.Config).HooksConfig
	var _ *member.GroupProtocol = &new(member.Config).GroupProtocol
	var _ *int = &new(member.Config).Concurrency
	var _ *int = &new(member.Config).MaxBatch
	var _ *int64 = &new(member.Config).BufferBytes
	var _ *time.Duration = &new(member.Config).CommitInterval
	var _ *time.Duration = &new(member.Config).DrainTimeout
	var _ *int = &new(member.Config).Attempts
	var _ *func(attempt int) time.Duration = &new(member.Config).Backoff
	var _ *func(ctx context.Context, failure member.Failure) member.Decision = &new(member.Config).OnFailure
	var _ *string = &new(member.Config).DeadLetterTopic
	var _ *time.Duration = &new(member.Config).StallTimeout
	var _ *member.StallAction = &new(member.Config).OnStall
	var _ *member.RecreatedAction = &new(member.Config).OnRecreated
	var _ *[]kgo.Opt = &new(member.Config).Client
	var _ *member.Decision
	var _ func(handle func(ctx context.Context, record *kgo.Record) error) member.Handler = member.Each
	var _ func(name string, cfg member.ElectionConfig) (*member.Election, error) = member.Elect
	var _ *member.Election
	var _ func(*member.Election, context.Context) error = (*member.Election).Close
	var _ func(*member.Election) (member.Leader, bool) = (*member.Election).Leader
	var _ func(*member.Election, context.Context) iter.Seq[member.Leader] = (*member.Election).Leaders
	var _ func(*member.Election) bool = (*member.Election).Leading
	var _ func(*member.Election, context.Context) error = (*member.Election).Resign
	var _ func(*member.Election, []byte) error = (*member.Election).SetPayload
	var _ func(*member.Election, int32) = (*member.Election).SetPriority
	var _ func(*member.Election) = (*member.Election).Stand
	var _ func(*member.Election) member.State = (*member.Election).State
	var _ func(*member.Election, context.Context) (member.Leader, error) = (*member.Election).WaitLeader
	var _ *member.ElectionConfig
	var _ *[]kgo.Opt = &new(member.ElectionConfig).Client
	var _ *func(ctx context.Context, term member.Term) error = &new(member.ElectionConfig).Lead
	var _ *int32 = &new(member.ElectionConfig).Priority
	var _ *bool = &new(member.ElectionConfig).NoTakeover
	var _ *bool = &new(member.ElectionConfig).Observer
	var _ *[]byte = &new(member.ElectionConfig).Payload
	var _ *func(member.Event) = &new(member.ElectionConfig).OnEvent
	var _ *time.Duration = &new(member.ElectionConfig).SessionTimeout
	var _ *time.Duration = &new(member.ElectionConfig).RebalanceTimeout
	var _ *time.Duration = &new(member.ElectionConfig).HeartbeatInterval
	var _ *time.Duration = &new(member.ElectionConfig).TakeoverDelay
	var _ **slog.Logger = &new(member.ElectionConfig).Logger
	var _ *error = &member.ErrAbandoned
	var _ *error = &member.ErrClosed
	var _ *error = &member.ErrFenced
	var _ *error = &member.ErrHalted
	var _ *error = &member.ErrLeaderless
	var _ *error = &member.ErrLeaseExpired
	var _ *error = &member.ErrLeft
	var _ *error = &member.ErrLost
	var _ *error = &member.ErrRecreated
	var _ *error = &member.ErrResigned
	var _ *error = &member.ErrRevoked
	var _ *error = &member.ErrStalled
	var _ *error = &member.ErrSucceeded
	var _ *error = &member.ErrTermDone
	var _ *error = &member.ErrVeto
	var _ *member.Event
	var _ *member.EventKind = &new(member.Event).Kind
	var _ *time.Time = &new(member.Event).Time
	var _ *string = &new(member.Event).Group
	var _ *string = &new(member.Event).Member
	var _ *int32 = &new(member.Event).Generation
	var _ *string = &new(member.Event).Protocol
	var _ *member.State = &new(member.Event).From
	var _ *member.State = &new(member.Event).State
	var _ *string = &new(member.Event).Reason
	var _ *[]string = &new(member.Event).Topics
	var _ *string = &new(member.Event).Subject
	var _ **assign.Plan = &new(member.Event).Plan
	var _ **assign.Stats = &new(member.Event).Stats
	var _ *[]member.Cause = &new(member.Event).Causes
	var _ *time.Duration = &new(member.Event).Took
	var _ *[]assign.TopicPartitions = &new(member.Event).Assigned
	var _ *bool = &new(member.Event).Leader
	var _ *string = &new(member.Event).LeaderID
	var _ *error = &new(member.Event).Err
	var _ *string = &new(member.Event).Topic
	var _ *int32 = &new(member.Event).Partition
	var _ *int64 = &new(member.Event).Offset
	var _ *int = &new(member.Event).Records
	var _ *int = &new(member.Event).Attempt
	var _ *member.EventKind
	var _ *member.Failure
	var _ *string = &new(member.Failure).Topic
	var _ *int32 = &new(member.Failure).Partition
	var _ *[]*kgo.Record = &new(member.Failure).Records
	var _ *int = &new(member.Failure).Attempts
	var _ *error = &new(member.Failure).Err
	var _ func(*member.Failure) string = (*member.Failure).Error
	var _ func(*member.Failure) error = (*member.Failure).Unwrap
	var _ *member.Fence
	var _ *string = &new(member.Fence).Group
	var _ *string = &new(member.Fence).Member
	var _ *int64 = &new(member.Fence).Number
	var _ func(*member.Fence, member.Fence) int = (*member.Fence).Compare
	var _ func(*member.Fence) string = (*member.Fence).String
	var _ *member.GroupProtocol
	var _ func(*member.GroupProtocol) string = (*member.GroupProtocol).String
	var _ func(ctx context.Context) bool = member.Halting
	var _ *member.Handler
	var _ *member.Health
	var _ *member.HealthState = &new(member.Health).State
	var _ *int = &new(member.Health).Owned
	var _ *bool = &new(member.Health).Runs
	var _ *time.Duration = &new(member.Health).Lease
	var _ *[]member.PartitionStatus = &new(member.Health).Stalled
	var _ *error = &new(member.Health).Err
	var _ func(*member.Health) bool = (*member.Health).Ready
	var _ func(*member.Health) string = (*member.Health).String
	var _ *member.HealthState
	var _ *member.Hold
	var _ *time.Duration = &new(member.Hold).For
	var _ *string = &new(member.Hold).Label
	var _ *member.Hooks
	var _ func(*member.Hooks, *kgo.Client) error = (*member.Hooks).Attach
	var _ func(*member.Hooks) = (*member.Hooks).Close
	var _ func(*member.Hooks) bool = (*member.Hooks).Leading
	var _ func(*member.Hooks) []kgo.Opt = (*member.Hooks).Opts
	var _ func(*member.Hooks, string) = (*member.Hooks).Replan
	var _ func(*member.Hooks, bool) = (*member.Hooks).SetAnnounce
	var _ func(*member.Hooks, member.Traits) error = (*member.Hooks).SetTraits
	var _ func(*member.Hooks) member.State = (*member.Hooks).State
	var _ *member.HooksConfig
	var _ *[]member.Protocol = &new(member.HooksConfig).Protocols
	var _ *member.Traits = &new(member.HooksConfig).Traits
	var _ *map[string]string = &new(member.HooksConfig).Classes
	var _ *func(ctx context.Context, topics []assign.Topic) (map[string][]float64, error) = &new(member.HooksConfig).Weights
	var _ *func(ctx context.Context, round member.Round) (assign.Plan, error) = &new(member.HooksConfig).OnPlan
	var _ *func(ctx context.Context, term member.Term) error = &new(member.HooksConfig).Lead
	var _ *time.Duration = &new(member.HooksConfig).TakeoverDelay
	var _ *func(member.Event) = &new(member.HooksConfig).OnEvent
	var _ *bool = &new(member.HooksConfig).Announce
	var _ *member.Hold = &new(member.HooksConfig).Hold
	var _ *member.LoadPolicy = &new(member.HooksConfig).ReplanOnLoad
	var _ *time.Duration = &new(member.HooksConfig).ReplanInterval
	var _ *time.Duration = &new(member.HooksConfig).PlanTimeout
	var _ **slog.Logger = &new(member.HooksConfig).Logger
	var _ *member.Leader
	var _ *string = &new(member.Leader).Member
	var _ *int32 = &new(member.Leader).Priority
	var _ *[]byte = &new(member.Leader).Payload
	var _ *member.Fence = &new(member.Leader).Fence
	var _ *member.LoadPolicy
	var _ *time.Duration = &new(member.LoadPolicy).Every
	var _ *float64 = &new(member.LoadPolicy).Imbalance
	var _ *int = &new(member.LoadPolicy).Looks
	var _ *member.Member
	var _ func(*member.Member) *kgo.Client = (*member.Member).Client
	var _ func(*member.Member, context.Context) error = (*member.Member).Close
	var _ func(*member.Member) member.Health = (*member.Member).Health
	var _ func(*member.Member) bool = (*member.Member).Leading
	var _ func(*member.Member, context.Context) error = (*member.Member).Leave
	var _ func(*member.Member) []member.PartitionStatus = (*member.Member).Partitions
	var _ func(*member.Member, string) = (*member.Member).Replan
	var _ func(*member.Member, string, int32) bool = (*member.Member).Resume
	var _ func(*member.Member, context.Context, member.Handler) error = (*member.Member).Run
	var _ func(*member.Member, bool) = (*member.Member).SetAnnounce
	var _ func(*member.Member, member.Traits) error = (*member.Member).SetTraits
	var _ func(*member.Member) member.State = (*member.Member).State
	var _ func(cfg member.Config) (*member.Member, error) = member.New
	var _ func(cfg member.HooksConfig) (*member.Hooks, error) = member.NewHooks
	var _ *member.PanicError
	var _ *string = &new(member.PanicError).In
	var _ *any = &new(member.PanicError).Value
	var _ *[]byte = &new(member.PanicError).Stack
	var _ func(*member.PanicError) string = (*member.PanicError).Error
	var _ func(data []byte) member.Traits = member.ParseTraits
	var _ *member.PartitionStatus
	var _ *string = &new(member.PartitionStatus).Topic
	var _ *int32 = &new(member.PartitionStatus).Partition
	var _ *int64 = &new(member.PartitionStatus).Position
	var _ *int64 = &new(member.PartitionStatus).Committed
	var _ *int64 = &new(member.PartitionStatus).HighWatermark
	var _ *int64 = &new(member.PartitionStatus).Lag
	var _ *int = &new(member.PartitionStatus).Queued
	var _ *time.Time = &new(member.PartitionStatus).Since
	var _ *bool = &new(member.PartitionStatus).Stalled
	var _ *error = &new(member.PartitionStatus).Stopped
	var _ func(ctx context.Context, n int) = member.Progress
	var _ *member.Protocol
	var _ *assign.Assignor = &new(member.Protocol).Assignor
	var _ *string = &new(member.Protocol).Name
	var _ *bool = &new(member.Protocol).Eager
	var _ *member.RecreatedAction
	var _ *member.Round
	var _ *string = &new(member.Round).Group
	var _ *int32 = &new(member.Round).Generation
	var _ *string = &new(member.Round).Leader
	var _ *string = &new(member.Round).Protocol
	var _ *bool = &new(member.Round).Cooperative
	var _ *assign.Group = &new(member.Round).Problem
	var _ *[]string = &new(member.Round).Held
	var _ *[]member.Cause = &new(member.Round).Causes
	var _ *[]string = &new(member.Round).Isolated
	var _ *assign.Plan = &new(member.Round).Proposed
	var _ *assign.Stats = &new(member.Round).Stats
	var _ *assign.Assignment = &new(member.Round).Previous
	var _ *[]assign.Member = &new(member.Round).PreviousMembers
	var _ *member.StallAction
	var _ *member.State
	var _ *member.Term
	var _ *string = &new(member.Term).Group
	var _ *string = &new(member.Term).Member
	var _ *int32 = &new(member.Term).Generation
	var _ *string = &new(member.Term).Protocol
	var _ func(*member.Term, context.Context) error = (*member.Term).Check
	var _ func(*member.Term) member.Fence = (*member.Term).Fence
	var _ *member.Traits
	var _ *float64 = &new(member.Traits).Capacity
	var _ *int32 = &new(member.Traits).MaxPartitions
	var _ *float64 = &new(member.Traits).MaxWeight
	var _ *map[string]string = &new(member.Traits).Labels
	var _ *bool = &new(member.Traits).Draining
	var _ func(*member.Traits, *assign.Member) = (*member.Traits).Apply
	same[assign.Constraint](t, "assign.ConstraintCoPartition", assign.ConstraintCoPartition, "coPartition")
	same[assign.Constraint](t, "assign.ConstraintDraining", assign.ConstraintDraining, "draining")
	same[assign.Constraint](t, "assign.ConstraintMaxPartitions", assign.ConstraintMaxPartitions, "maxPartitions")
	same[assign.Constraint](t, "assign.ConstraintMaxWeight", assign.ConstraintMaxWeight, "maxWeight")
	same[assign.Constraint](t, "assign.ConstraintPin", assign.ConstraintPin, "pin")
	same[assign.Constraint](t, "assign.ConstraintRefused", assign.ConstraintRefused, "refused")
	same(t, "assign.DefaultTolerance", assign.DefaultTolerance, 0.05)
	same(t, "assign.Exact", assign.Exact, -1)
	same[assign.Rule](t, "assign.RuleComplete", assign.RuleComplete, "complete")
	same[assign.Rule](t, "assign.RuleMember", assign.RuleMember, "member")
	same[assign.Rule](t, "assign.RuleOnce", assign.RuleOnce, "once")
	same[assign.Rule](t, "assign.RulePartition", assign.RulePartition, "partition")
	same[assign.Rule](t, "assign.RuleSubscription", assign.RuleSubscription, "subscription")
	same(t, "offline.MaxLine", offline.MaxLine, 536870912)
	same(t, "offline.MaxPairs", offline.MaxPairs, 100000000)
	same(t, "offline.MaxPartitions", offline.MaxPartitions, 10000000)
	same[watch.Cause](t, "watch.CauseBrokerBack", watch.CauseBrokerBack, "broker-back")
	same[watch.Cause](t, "watch.CauseBrokerGone", watch.CauseBrokerGone, "broker-gone")
	same[watch.Cause](t, "watch.CausePreferred", watch.CausePreferred, "preferred-election")
	same[watch.Cause](t, "watch.CauseReassignment", watch.CauseReassignment, "reassignment")
	same[watch.Cause](t, "watch.CauseUnclean", watch.CauseUnclean, "unclean-election")
	same[watch.Cause](t, "watch.CauseUnknown", watch.CauseUnknown, "unknown")
	same[watch.Kind](t, "watch.KindBroker", watch.KindBroker, "broker")
	same[watch.Kind](t, "watch.KindController", watch.KindController, "controller")
	same[watch.Kind](t, "watch.KindCoordinator", watch.KindCoordinator, "coordinator")
	same[watch.Kind](t, "watch.KindGeneration", watch.KindGeneration, "generation")
	same[watch.Kind](t, "watch.KindGroup", watch.KindGroup, "group")
	same[watch.Kind](t, "watch.KindISR", watch.KindISR, "isr")
	same[watch.Kind](t, "watch.KindLag", watch.KindLag, "lag")
	same[watch.Kind](t, "watch.KindLeader", watch.KindLeader, "leader")
	same[watch.Kind](t, "watch.KindSight", watch.KindSight, "sight")
	same[watch.Kind](t, "watch.KindSnapshot", watch.KindSnapshot, "snapshot")
	same[watch.Kind](t, "watch.KindTopic", watch.KindTopic, "topic")
	same[watch.Source](t, "watch.SourceLog", watch.SourceLog, "log")
	same[watch.Source](t, "watch.SourcePoll", watch.SourcePoll, "poll")
	same[explain.Cause](t, "explain.BetweenTypes", explain.BetweenTypes, "between-types")
	same[explain.Sureness](t, "explain.Certain", explain.Certain, "certain")
	same[explain.Cause](t, "explain.DuplicateInstance", explain.DuplicateInstance, "duplicate-instance")
	same[explain.Cause](t, "explain.Empty", explain.Empty, "empty")
	same[explain.Cause](t, "explain.Fine", explain.Fine, "fine")
	same[explain.Cause](t, "explain.LeavesRepeatedly", explain.LeavesRepeatedly, "leaves-repeatedly")
	same[explain.Sureness](t, "explain.Likely", explain.Likely, "likely")
	same[explain.Cause](t, "explain.PartitionsChanged", explain.PartitionsChanged, "partitions-changed")
	same[explain.Sureness](t, "explain.Possible", explain.Possible, "possible")
	same[explain.Cause](t, "explain.ProtocolMismatch", explain.ProtocolMismatch, "protocol-mismatch")
	same[explain.Cause](t, "explain.RollingRestart", explain.RollingRestart, "rolling-restart")
	same[explain.Cause](t, "explain.SessionExpired", explain.SessionExpired, "session-expired")
	same[explain.Cause](t, "explain.SlowPlan", explain.SlowPlan, "slow-plan")
	same[explain.Cause](t, "explain.SlowToRejoin", explain.SlowToRejoin, "slow-to-rejoin")
	same[explain.Source](t, "explain.SourceLog", explain.SourceLog, "log")
	same[explain.Source](t, "explain.SourceMember", explain.SourceMember, "member")
	same[explain.Source](t, "explain.SourcePoll", explain.SourcePoll, "poll")
	same[explain.Cause](t, "explain.SubscriptionChanged", explain.SubscriptionChanged, "subscription-changed")
	same[explain.Cause](t, "explain.Unexplained", explain.Unexplained, "unexplained")
	same[explain.Cause](t, "explain.UnreadableMetadata", explain.UnreadableMetadata, "unreadable-metadata")
	same[int32](t, "predict.AllPartitions", predict.AllPartitions, -1)
	same[predict.ElectionResult](t, "predict.ElectionDone", predict.ElectionDone, "ELECTED")
	same[predict.ElectionResult](t, "predict.ElectionNoController", predict.ElectionNoController, "NOT_CONTROLLER")
	same[predict.ElectionResult](t, "predict.ElectionNobodyEligible", predict.ElectionNobodyEligible, "ELIGIBLE_LEADERS_NOT_AVAILABLE")
	same[predict.ElectionResult](t, "predict.ElectionNotNeeded", predict.ElectionNotNeeded, "ELECTION_NOT_NEEDED")
	same[predict.ElectionResult](t, "predict.ElectionPreferredUnavailable", predict.ElectionPreferredUnavailable, "PREFERRED_LEADER_NOT_AVAILABLE")
	same[predict.ElectionResult](t, "predict.ElectionUnknownPartition", predict.ElectionUnknownPartition, "UNKNOWN_TOPIC_OR_PARTITION")
	same[int32](t, "predict.NoLeader", predict.NoLeader, -1)
	same(t, "predict.OffsetsTopic", predict.OffsetsTopic, "__consumer_offsets")
	same[predict.Rule](t, "predict.RuleELR", predict.RuleELR, "elr")
	same[predict.Rule](t, "predict.RuleInSync", predict.RuleInSync, "in-sync")
	same[predict.Rule](t, "predict.RuleLastKnownLeader", predict.RuleLastKnownLeader, "last-known-leader")
	same[predict.Rule](t, "predict.RuleNoLeader", predict.RuleNoLeader, "no-leader")
	same[predict.Rule](t, "predict.RuleNoQuorum", predict.RuleNoQuorum, "no-quorum")
	same[predict.Rule](t, "predict.RulePreferred", predict.RulePreferred, "preferred")
	same[predict.Rule](t, "predict.RuleUnclean", predict.RuleUnclean, "unclean")
	same[inspect.Code](t, "inspect.CodeCanceled", inspect.CodeCanceled, "CANCELED")
	same[inspect.Code](t, "inspect.CodeCommittedBeforeStart", inspect.CodeCommittedBeforeStart, "COMMITTED_BEFORE_START")
	same[inspect.Code](t, "inspect.CodeCommittedBeyondEnd", inspect.CodeCommittedBeyondEnd, "COMMITTED_BEYOND_END")
	same[inspect.Code](t, "inspect.CodeCoordinatorMismatch", inspect.CodeCoordinatorMismatch, "COORDINATOR_MISMATCH")
	same[inspect.Code](t, "inspect.CodeElectionUnclear", inspect.CodeElectionUnclear, "ELECTION_UNCLEAR")
	same[inspect.Code](t, "inspect.CodeEventsSkipped", inspect.CodeEventsSkipped, "EVENTS_SKIPPED")
	same[inspect.Code](t, "inspect.CodeGroupNotFound", inspect.CodeGroupNotFound, "GROUP_NOT_FOUND")
	same[inspect.Code](t, "inspect.CodeInvalidName", inspect.CodeInvalidName, "INVALID_NAME")
	same[inspect.Code](t, "inspect.CodeLogTruncated", inspect.CodeLogTruncated, "LOG_TRUNCATED")
	same[inspect.Code](t, "inspect.CodeMemberUnreadable", inspect.CodeMemberUnreadable, "MEMBER_UNREADABLE")
	same[inspect.Code](t, "inspect.CodeMigrating", inspect.CodeMigrating, "MIGRATING_TO_KRAFT")
	same[inspect.Code](t, "inspect.CodeNoEffect", inspect.CodeNoEffect, "NO_EFFECT")
	same[inspect.Code](t, "inspect.CodeNoLeader", inspect.CodeNoLeader, "LEADER_NOT_AVAILABLE")
	same[inspect.Code](t, "inspect.CodeNodeNotFound", inspect.CodeNodeNotFound, "NODE_NOT_FOUND")
	same[inspect.Code](t, "inspect.CodeNotAuthorized", inspect.CodeNotAuthorized, "NOT_AUTHORIZED")
	same[inspect.Code](t, "inspect.CodeOffsetsTopicAbsent", inspect.CodeOffsetsTopicAbsent, "OFFSETS_TOPIC_ABSENT")
	same[inspect.Code](t, "inspect.CodeOffsetsTopicConcealed", inspect.CodeOffsetsTopicConcealed, "OFFSETS_TOPIC_CONCEALED")
	same[inspect.Code](t, "inspect.CodeReassigning", inspect.CodeReassigning, "REASSIGNING")
	same[inspect.Code](t, "inspect.CodeRebalancing", inspect.CodeRebalancing, "GROUP_REBALANCING")
	same[inspect.Code](t, "inspect.CodeRecordNotFound", inspect.CodeRecordNotFound, "GROUP_RECORD_NOT_FOUND")
	same[inspect.Code](t, "inspect.CodeRecordStale", inspect.CodeRecordStale, "GROUP_RECORD_STALE")
	same[inspect.Code](t, "inspect.CodeRecordUnreadable", inspect.CodeRecordUnreadable, "GROUP_RECORD_UNREADABLE")
	same[inspect.Code](t, "inspect.CodeRequestFailed", inspect.CodeRequestFailed, "REQUEST_FAILED")
	same[inspect.Code](t, "inspect.CodeStateTopicAbsent", inspect.CodeStateTopicAbsent, "STATE_TOPIC_ABSENT")
	same[inspect.Code](t, "inspect.CodeSubscribedByPattern", inspect.CodeSubscribedByPattern, "SUBSCRIBED_BY_PATTERN")
	same[inspect.Code](t, "inspect.CodeTimeout", inspect.CodeTimeout, "TIMEOUT")
	same[inspect.Code](t, "inspect.CodeTopicNotFound", inspect.CodeTopicNotFound, "TOPIC_NOT_FOUND")
	same[inspect.Code](t, "inspect.CodeUnreachable", inspect.CodeUnreachable, "BROKER_UNREACHABLE")
	same[inspect.Code](t, "inspect.CodeUnsupported", inspect.CodeUnsupported, "UNSUPPORTED")
	same[inspect.LogKind](t, "inspect.LogCommit", inspect.LogCommit, "commit")
	same[inspect.LogKind](t, "inspect.LogCurrent", inspect.LogCurrent, "current")
	same[inspect.LogKind](t, "inspect.LogEpoch", inspect.LogEpoch, "epoch")
	same[inspect.LogKind](t, "inspect.LogGeneration", inspect.LogGeneration, "generation")
	same[inspect.LogKind](t, "inspect.LogMember", inspect.LogMember, "member")
	same[inspect.LogKind](t, "inspect.LogPattern", inspect.LogPattern, "pattern")
	same[inspect.LogKind](t, "inspect.LogShareState", inspect.LogShareState, "shareState")
	same[inspect.LogKind](t, "inspect.LogTarget", inspect.LogTarget, "target")
	same[inspect.LogKind](t, "inspect.LogTargetEpoch", inspect.LogTargetEpoch, "targetEpoch")
	same[inspect.LogKind](t, "inspect.LogTopics", inspect.LogTopics, "topics")
	same[inspect.LogKind](t, "inspect.LogTopology", inspect.LogTopology, "topology")
	same[inspect.LogKind](t, "inspect.LogTransactionEnd", inspect.LogTransactionEnd, "transactionEnd")
	same(t, "inspect.MigrationBegun", inspect.MigrationBegun, "begun")
	same(t, "inspect.MigrationCopies", inspect.MigrationCopies, "copies")
	same(t, "inspect.MigrationSilent", inspect.MigrationSilent, "silent")
	same(t, "inspect.MigrationUndone", inspect.MigrationUndone, "undone")
	same(t, "inspect.MigrationWritesBoth", inspect.MigrationWritesBoth, "writes-both")
	same(t, "inspect.ModeKRaft", inspect.ModeKRaft, "kraft")
	same(t, "inspect.ModeZooKeeper", inspect.ModeZooKeeper, "zookeeper")
	same[inspect.Code](t, "act.CodeConsent", act.CodeConsent, "CONSENT_NEEDED")
	same[inspect.Code](t, "act.CodeNotAsPredicted", act.CodeNotAsPredicted, "LEADER_NOT_AS_PREDICTED")
	same[act.Consent](t, "act.RecordsMayBeLost", act.RecordsMayBeLost, "records may be lost")
	same[predict.ElectionResult](t, "act.ResultUnknown", act.ResultUnknown, "UNKNOWN")
	same[inspect.Code](t, "live.CodeNoMembers", live.CodeNoMembers, "NO_MEMBERS")
	same[inspect.Code](t, "live.CodeNotPlannable", live.CodeNotPlannable, "NOT_PLANNABLE")
	same[zk.Kind](t, "zk.BrokersChanged", zk.BrokersChanged, "brokersChanged")
	same[zk.Kind](t, "zk.ControllerChanged", zk.ControllerChanged, "controllerChanged")
	same[zk.Kind](t, "zk.Disconnected", zk.Disconnected, "disconnected")
	same[zk.Kind](t, "zk.MigrationChanged", zk.MigrationChanged, "migrationChanged")
	same[zk.Kind](t, "zk.Reconnected", zk.Reconnected, "reconnected")
	same[zk.Kind](t, "zk.Snapshot", zk.Snapshot, "snapshot")
	same[member.CauseKind](t, "member.CauseFirst", member.CauseFirst, "first")
	same[member.CauseKind](t, "member.CauseForced", member.CauseForced, "forced")
	same[member.CauseKind](t, "member.CauseJoined", member.CauseJoined, "joined")
	same[member.CauseKind](t, "member.CauseLeft", member.CauseLeft, "left")
	same[member.CauseKind](t, "member.CauseRestarted", member.CauseRestarted, "restarted")
	same[member.CauseKind](t, "member.CauseRevoked", member.CauseRevoked, "revoked")
	same[member.CauseKind](t, "member.CauseSubscription", member.CauseSubscription, "subscription")
	same[member.CauseKind](t, "member.CauseTopic", member.CauseTopic, "topic")
	same[member.CauseKind](t, "member.CauseTraits", member.CauseTraits, "traits")
	same[member.CauseKind](t, "member.CauseUnknown", member.CauseUnknown, "unknown")
	same[member.GroupProtocol](t, "member.ClassicProtocol", member.ClassicProtocol, 0)
	same[member.GroupProtocol](t, "member.ConsumerProtocol", member.ConsumerProtocol, 1)
	same[member.Decision](t, "member.DeadLetter", member.DeadLetter, 3)
	same(t, "member.DeadLetterErrorHeader", member.DeadLetterErrorHeader, "groupkit.dead-letter.error")
	same(t, "member.DeadLetterOffsetHeader", member.DeadLetterOffsetHeader, "groupkit.dead-letter.offset")
	same(t, "member.DeadLetterPartitionHeader", member.DeadLetterPartitionHeader, "groupkit.dead-letter.partition")
	same(t, "member.DeadLetterTopicHeader", member.DeadLetterTopicHeader, "groupkit.dead-letter.topic")
	same[member.EventKind](t, "member.EventAbandoned", member.EventAbandoned, "abandoned")
	same[member.EventKind](t, "member.EventAcknowledged", member.EventAcknowledged, "acknowledged")
	same[member.EventKind](t, "member.EventAssigned", member.EventAssigned, "assigned")
	same[member.EventKind](t, "member.EventClosed", member.EventClosed, "closed")
	same[member.EventKind](t, "member.EventCommitFailed", member.EventCommitFailed, "commit-failed")
	same[member.EventKind](t, "member.EventDeadLettered", member.EventDeadLettered, "dead-lettered")
	same[member.EventKind](t, "member.EventElected", member.EventElected, "elected")
	same[member.EventKind](t, "member.EventFallback", member.EventFallback, "fallback")
	same[member.EventKind](t, "member.EventFenced", member.EventFenced, "fenced")
	same[member.EventKind](t, "member.EventFetchFailed", member.EventFetchFailed, "fetch-failed")
	same[member.EventKind](t, "member.EventHandlerFailed", member.EventHandlerFailed, "handler-failed")
	same[member.EventKind](t, "member.EventIsolated", member.EventIsolated, "isolated")
	same[member.EventKind](t, "member.EventJoining", member.EventJoining, "joining")
	same[member.EventKind](t, "member.EventLeadDone", member.EventLeadDone, "lead-done")
	same[member.EventKind](t, "member.EventLeadFailed", member.EventLeadFailed, "lead-failed")
	same[member.EventKind](t, "member.EventLeadReturned", member.EventLeadReturned, "lead-returned")
	same[member.EventKind](t, "member.EventLeaderless", member.EventLeaderless, "leaderless")
	same[member.EventKind](t, "member.EventLeading", member.EventLeading, "leading")
	same[member.EventKind](t, "member.EventLed", member.EventLed, "led")
	same[member.EventKind](t, "member.EventLoadUnknown", member.EventLoadUnknown, "load-unknown")
	same[member.EventKind](t, "member.EventLost", member.EventLost, "lost")
	same[member.EventKind](t, "member.EventPartitionStopped", member.EventPartitionStopped, "partition-stopped")
	same[member.EventKind](t, "member.EventPlanned", member.EventPlanned, "planned")
	same[member.EventKind](t, "member.EventRecovered", member.EventRecovered, "recovered")
	same[member.EventKind](t, "member.EventRecreated", member.EventRecreated, "recreated")
	same[member.EventKind](t, "member.EventResigned", member.EventResigned, "resigned")
	same[member.EventKind](t, "member.EventRevoked", member.EventRevoked, "revoked")
	same[member.EventKind](t, "member.EventSkipped", member.EventSkipped, "skipped")
	same[member.EventKind](t, "member.EventStalled", member.EventStalled, "stalled")
	same[member.EventKind](t, "member.EventSyncing", member.EventSyncing, "syncing")
	same[member.EventKind](t, "member.EventUnattached", member.EventUnattached, "unattached")
	same[member.EventKind](t, "member.EventVetoed", member.EventVetoed, "vetoed")
	same[member.EventKind](t, "member.EventWaiting", member.EventWaiting, "waiting")
	same[member.HealthState](t, "member.HealthClosed", member.HealthClosed, "closed")
	same[member.HealthState](t, "member.HealthFenced", member.HealthFenced, "fenced")
	same[member.HealthState](t, "member.HealthIdle", member.HealthIdle, "idle")
	same[member.HealthState](t, "member.HealthJoining", member.HealthJoining, "joining")
	same[member.HealthState](t, "member.HealthStalled", member.HealthStalled, "stalled")
	same[member.HealthState](t, "member.HealthWorking", member.HealthWorking, "working")
	same[member.RecreatedAction](t, "member.RecreatedResubscribe", member.RecreatedResubscribe, 0)
	same[member.RecreatedAction](t, "member.RecreatedStop", member.RecreatedStop, 1)
	same[member.Decision](t, "member.Retry", member.Retry, 1)
	same[member.Decision](t, "member.Skip", member.Skip, 2)
	same[member.StallAction](t, "member.StallLeave", member.StallLeave, 2)
	same[member.StallAction](t, "member.StallRelease", member.StallRelease, 1)
	same[member.StallAction](t, "member.StallReport", member.StallReport, 0)
	same[member.State](t, "member.StateClosed", member.StateClosed, "closed")
	same[member.State](t, "member.StateFenced", member.StateFenced, "fenced")
	same[member.State](t, "member.StateFollowing", member.StateFollowing, "following")
	same[member.State](t, "member.StateJoining", member.StateJoining, "joining")
	same[member.State](t, "member.StateLeaderless", member.StateLeaderless, "leaderless")
	same[member.State](t, "member.StateLeading", member.StateLeading, "leading")
	same[member.State](t, "member.StateResigning", member.StateResigning, "resigning")
	same[member.State](t, "member.StateSyncing", member.StateSyncing, "syncing")
	same[member.Decision](t, "member.StopMember", member.StopMember, 0)
	same[member.Decision](t, "member.StopPartition", member.StopPartition, 4)
	tagged(t, *new(assign.Group), "Members", "json:\"members\"")
	tagged(t, *new(assign.Group), "Topics", "json:\"topics\"")
	tagged(t, *new(assign.Member), "ID", "json:\"id\"")
	tagged(t, *new(assign.Member), "Instance", "json:\"instance,omitempty\"")
	tagged(t, *new(assign.Member), "Rack", "json:\"rack,omitempty\"")
	tagged(t, *new(assign.Member), "Topics", "json:\"topics\"")
	tagged(t, *new(assign.Member), "Owned", "json:\"owned,omitempty\"")
	tagged(t, *new(assign.Member), "Generation", "json:\"generation,omitempty\"")
	tagged(t, *new(assign.Member), "Capacity", "json:\"capacity,omitempty\"")
	tagged(t, *new(assign.Member), "MaxPartitions", "json:\"maxPartitions,omitempty\"")
	tagged(t, *new(assign.Member), "MaxWeight", "json:\"maxWeight,omitempty\"")
	tagged(t, *new(assign.Member), "Labels", "json:\"labels,omitempty\"")
	tagged(t, *new(assign.Member), "Draining", "json:\"draining,omitempty\"")
	tagged(t, *new(assign.Member), "Refused", "json:\"refused,omitempty\"")
	tagged(t, *new(assign.Move), "Topic", "json:\"topic\"")
	tagged(t, *new(assign.Move), "Partition", "json:\"partition\"")
	tagged(t, *new(assign.Move), "From", "json:\"from,omitempty\"")
	tagged(t, *new(assign.Move), "To", "json:\"to,omitempty\"")
	tagged(t, *new(assign.Pin), "Topic", "json:\"topic\"")
	tagged(t, *new(assign.Pin), "Partitions", "json:\"partitions,omitempty\"")
	tagged(t, *new(assign.Pin), "Instance", "json:\"instance,omitempty\"")
	tagged(t, *new(assign.Pin), "Label", "json:\"label,omitempty\"")
	tagged(t, *new(assign.Plan), "Assignment", "json:\"assignment\"")
	tagged(t, *new(assign.Plan), "Withheld", "json:\"withheld,omitempty\"")
	tagged(t, *new(assign.Plan), "Unmet", "json:\"unmet,omitempty\"")
	tagged(t, *new(assign.Stats), "Members", "json:\"members\"")
	tagged(t, *new(assign.Stats), "Idle", "json:\"idle\"")
	tagged(t, *new(assign.Stats), "Partitions", "json:\"partitions\"")
	tagged(t, *new(assign.Stats), "Withheld", "json:\"withheld\"")
	tagged(t, *new(assign.Stats), "CountSpread", "json:\"countSpread\"")
	tagged(t, *new(assign.Stats), "TopicSpread", "json:\"topicSpread\"")
	tagged(t, *new(assign.Stats), "MaxLoad", "json:\"maxLoad\"")
	tagged(t, *new(assign.Stats), "MinLoad", "json:\"minLoad\"")
	tagged(t, *new(assign.Stats), "LowerBound", "json:\"lowerBound\"")
	tagged(t, *new(assign.Stats), "MovedPartitions", "json:\"movedPartitions\"")
	tagged(t, *new(assign.Stats), "MovedWeight", "json:\"movedWeight\"")
	tagged(t, *new(assign.Stats), "RackLocal", "json:\"rackLocal\"")
	tagged(t, *new(assign.Topic), "Name", "json:\"name\"")
	tagged(t, *new(assign.Topic), "Partitions", "json:\"partitions\"")
	tagged(t, *new(assign.Topic), "Weights", "json:\"weights,omitempty\"")
	tagged(t, *new(assign.Topic), "Class", "json:\"class,omitempty\"")
	tagged(t, *new(assign.Topic), "Racks", "json:\"racks,omitempty\"")
	tagged(t, *new(assign.TopicPartitions), "Topic", "json:\"topic\"")
	tagged(t, *new(assign.TopicPartitions), "Partitions", "json:\"partitions\"")
	tagged(t, *new(assign.Unmet), "Topic", "json:\"topic\"")
	tagged(t, *new(assign.Unmet), "Partition", "json:\"partition\"")
	tagged(t, *new(assign.Unmet), "Constraint", "json:\"constraint\"")
	tagged(t, *new(assign.Unmet), "Reason", "json:\"reason\"")
	tagged(t, *new(assign.Withheld), "Topic", "json:\"topic\"")
	tagged(t, *new(assign.Withheld), "Partition", "json:\"partition\"")
	tagged(t, *new(assign.Withheld), "Member", "json:\"member\"")
	tagged(t, *new(assign.Withheld), "Owner", "json:\"owner,omitempty\"")
	tagged(t, *new(assign.Withheld), "Reason", "json:\"reason\"")
	tagged(t, *new(offline.Outcome), "Assignment", "json:\"assignment\"")
	tagged(t, *new(offline.Outcome), "Stats", "json:\"stats\"")
	tagged(t, *new(offline.Outcome), "Unmet", "json:\"unmet\"")
	tagged(t, *new(offline.Outcome), "Settled", "json:\"settled,omitzero\"")
	tagged(t, *new(offline.Outcome), "Rounds", "json:\"rounds,omitempty\"")
	tagged(t, *new(offline.Stats), "ElapsedNs", "json:\"elapsedNs\"")
	tagged(t, *new(watch.BrokerChange), "Node", "json:\"node\"")
	tagged(t, *new(watch.BrokerChange), "Up", "json:\"up\"")
	tagged(t, *new(watch.BrokerChange), "Address", "json:\"address,omitempty\"")
	tagged(t, *new(watch.BrokerChange), "WasAt", "json:\"wasAt,omitempty\"")
	tagged(t, *new(watch.Controller), "Node", "json:\"node\"")
	tagged(t, *new(watch.Controller), "Epoch", "json:\"epoch\"")
	tagged(t, *new(watch.ControllerChange), "From", "json:\"from\"")
	tagged(t, *new(watch.ControllerChange), "To", "json:\"to\"")
	tagged(t, *new(watch.ControllerChange), "FromEpoch", "json:\"fromEpoch\"")
	tagged(t, *new(watch.ControllerChange), "ToEpoch", "json:\"toEpoch\"")
	tagged(t, *new(watch.ControllerChange), "Unseen", "json:\"unseen\"")
	tagged(t, *new(watch.CoordinatorChange), "Group", "json:\"group\"")
	tagged(t, *new(watch.CoordinatorChange), "Partition", "json:\"partition\"")
	tagged(t, *new(watch.CoordinatorChange), "From", "json:\"from\"")
	tagged(t, *new(watch.CoordinatorChange), "To", "json:\"to\"")
	tagged(t, *new(watch.CoordinatorChange), "Cause", "json:\"cause\"")
	tagged(t, *new(watch.CoordinatorChange), "Evidence", "json:\"evidence\"")
	tagged(t, *new(watch.Elected), "Member", "json:\"member\"")
	tagged(t, *new(watch.Elected), "Ballot", "json:\"ballot\"")
	tagged(t, *new(watch.Elected), "HandsOver", "json:\"handsOver\"")
	tagged(t, *new(watch.Elected), "Priority", "json:\"priority\"")
	tagged(t, *new(watch.Elected), "Payload", "json:\"payload\"")
	tagged(t, *new(watch.Elected), "PayloadText", "json:\"payloadText\"")
	tagged(t, *new(watch.Event), "Kind", "json:\"kind\"")
	tagged(t, *new(watch.Event), "At", "json:\"at\"")
	tagged(t, *new(watch.Event), "After", "json:\"after,omitzero\"")
	tagged(t, *new(watch.Event), "Snapshot", "json:\"snapshot,omitempty\"")
	tagged(t, *new(watch.Event), "Broker", "json:\"broker,omitempty\"")
	tagged(t, *new(watch.Event), "Controller", "json:\"controller,omitempty\"")
	tagged(t, *new(watch.Event), "Leader", "json:\"leader,omitempty\"")
	tagged(t, *new(watch.Event), "Topic", "json:\"topic,omitempty\"")
	tagged(t, *new(watch.Event), "ISR", "json:\"isr,omitempty\"")
	tagged(t, *new(watch.Event), "Coordinator", "json:\"coordinator,omitempty\"")
	tagged(t, *new(watch.Event), "Group", "json:\"group,omitempty\"")
	tagged(t, *new(watch.Event), "Generation", "json:\"generation,omitempty\"")
	tagged(t, *new(watch.Event), "Lag", "json:\"lag,omitempty\"")
	tagged(t, *new(watch.Event), "Sight", "json:\"sight,omitempty\"")
	tagged(t, *new(watch.GenerationChange), "Group", "json:\"group\"")
	tagged(t, *new(watch.GenerationChange), "From", "json:\"from\"")
	tagged(t, *new(watch.GenerationChange), "To", "json:\"to\"")
	tagged(t, *new(watch.GenerationChange), "Unseen", "json:\"unseen\"")
	tagged(t, *new(watch.GenerationChange), "Joined", "json:\"joined\"")
	tagged(t, *new(watch.GenerationChange), "Left", "json:\"left\"")
	tagged(t, *new(watch.GenerationChange), "Members", "json:\"members\"")
	tagged(t, *new(watch.GenerationChange), "FromLeader", "json:\"fromLeader\"")
	tagged(t, *new(watch.GenerationChange), "ToLeader", "json:\"toLeader\"")
	tagged(t, *new(watch.GenerationChange), "FromElected", "json:\"fromElected,omitempty\"")
	tagged(t, *new(watch.GenerationChange), "ToElected", "json:\"toElected,omitempty\"")
	tagged(t, *new(watch.GenerationChange), "Assignor", "json:\"assignor\"")
	tagged(t, *new(watch.GenerationChange), "Moved", "json:\"moved\"")
	tagged(t, *new(watch.GenerationChange), "NotStable", "json:\"notStable\"")
	tagged(t, *new(watch.GenerationChange), "Source", "json:\"source\"")
	tagged(t, *new(watch.Group), "Group", "json:\"group\"")
	tagged(t, *new(watch.Group), "Type", "json:\"type\"")
	tagged(t, *new(watch.Group), "State", "json:\"state\"")
	tagged(t, *new(watch.Group), "ProtocolType", "json:\"protocolType,omitempty\"")
	tagged(t, *new(watch.Group), "Assignor", "json:\"assignor\"")
	tagged(t, *new(watch.Group), "Generation", "json:\"generation\"")
	tagged(t, *new(watch.Group), "Leader", "json:\"leader\"")
	tagged(t, *new(watch.Group), "Elected", "json:\"elected,omitempty\"")
	tagged(t, *new(watch.Group), "OffsetsPartition", "json:\"offsetsPartition\"")
	tagged(t, *new(watch.Group), "Members", "json:\"members\"")
	tagged(t, *new(watch.GroupChange), "Group", "json:\"group\"")
	tagged(t, *new(watch.GroupChange), "From", "json:\"from\"")
	tagged(t, *new(watch.GroupChange), "To", "json:\"to\"")
	tagged(t, *new(watch.GroupChange), "FromType", "json:\"fromType\"")
	tagged(t, *new(watch.GroupChange), "ToType", "json:\"toType\"")
	tagged(t, *new(watch.GroupChange), "Members", "json:\"members\"")
	tagged(t, *new(watch.GroupChange), "Joined", "json:\"joined,omitempty\"")
	tagged(t, *new(watch.ISRChange), "Topic", "json:\"topic\"")
	tagged(t, *new(watch.ISRChange), "Partition", "json:\"partition\"")
	tagged(t, *new(watch.ISRChange), "Left", "json:\"left\"")
	tagged(t, *new(watch.ISRChange), "Joined", "json:\"joined\"")
	tagged(t, *new(watch.ISRChange), "ISR", "json:\"isr\"")
	tagged(t, *new(watch.ISRChange), "Replicas", "json:\"replicas\"")
	tagged(t, *new(watch.ISRChange), "WereReplicas", "json:\"wereReplicas,omitempty\"")
	tagged(t, *new(watch.LagChange), "Group", "json:\"group\"")
	tagged(t, *new(watch.LagChange), "Topic", "json:\"topic\"")
	tagged(t, *new(watch.LagChange), "Partition", "json:\"partition\"")
	tagged(t, *new(watch.LagChange), "Stalled", "json:\"stalled\"")
	tagged(t, *new(watch.LagChange), "Committed", "json:\"committed\"")
	tagged(t, *new(watch.LagChange), "End", "json:\"end\"")
	tagged(t, *new(watch.LagChange), "Lag", "json:\"lag\"")
	tagged(t, *new(watch.LagChange), "For", "json:\"forMs\"")
	tagged(t, *new(watch.LagChange), "Owner", "json:\"owner\"")
	tagged(t, *new(watch.LeaderChange), "Topic", "json:\"topic\"")
	tagged(t, *new(watch.LeaderChange), "Partition", "json:\"partition\"")
	tagged(t, *new(watch.LeaderChange), "From", "json:\"from\"")
	tagged(t, *new(watch.LeaderChange), "To", "json:\"to\"")
	tagged(t, *new(watch.LeaderChange), "FromEpoch", "json:\"fromEpoch\"")
	tagged(t, *new(watch.LeaderChange), "ToEpoch", "json:\"toEpoch\"")
	tagged(t, *new(watch.LeaderChange), "Unseen", "json:\"unseen\"")
	tagged(t, *new(watch.LeaderChange), "Cause", "json:\"cause\"")
	tagged(t, *new(watch.LeaderChange), "Evidence", "json:\"evidence\"")
	tagged(t, *new(watch.Member), "Topics", "json:\"topics\"")
	tagged(t, *new(watch.Member), "Assigned", "json:\"assigned\"")
	tagged(t, *new(watch.Member), "Owned", "json:\"owned,omitempty\"")
	tagged(t, *new(watch.Member), "JoinedWith", "json:\"joinedWith,omitempty\"")
	tagged(t, *new(watch.Member), "Epoch", "json:\"epoch,omitempty\"")
	tagged(t, *new(watch.Member), "Classic", "json:\"classic,omitempty\"")
	tagged(t, *new(watch.Member), "Unreadable", "json:\"unreadable,omitempty\"")
	tagged(t, *new(watch.Member), "SessionTimeout", "json:\"sessionTimeoutMs,omitempty\"")
	tagged(t, *new(watch.Member), "RebalanceTimeout", "json:\"rebalanceTimeoutMs,omitempty\"")
	tagged(t, *new(watch.Member), "UserData", "json:\"userData,omitempty\"")
	tagged(t, *new(watch.MemberRef), "ID", "json:\"id\"")
	tagged(t, *new(watch.MemberRef), "Instance", "json:\"instance\"")
	tagged(t, *new(watch.MemberRef), "ClientID", "json:\"clientId\"")
	tagged(t, *new(watch.MemberRef), "Host", "json:\"host\"")
	tagged(t, *new(watch.Partition), "Topic", "json:\"topic\"")
	tagged(t, *new(watch.Partition), "TopicID", "json:\"-\"")
	tagged(t, *new(watch.Partition), "Partition", "json:\"partition\"")
	tagged(t, *new(watch.Partition), "Leader", "json:\"leader\"")
	tagged(t, *new(watch.Partition), "LeaderEpoch", "json:\"leaderEpoch\"")
	tagged(t, *new(watch.Partition), "Replicas", "json:\"replicas\"")
	tagged(t, *new(watch.Partition), "ISR", "json:\"isr\"")
	tagged(t, *new(watch.Partition), "ELR", "json:\"elr,omitempty\"")
	tagged(t, *new(watch.Partition), "LastKnownELR", "json:\"lastKnownElr,omitempty\"")
	tagged(t, *new(watch.Partition), "Offline", "json:\"offline,omitempty\"")
	tagged(t, *new(watch.SightChange), "Part", "json:\"part\"")
	tagged(t, *new(watch.SightChange), "Node", "json:\"node\"")
	tagged(t, *new(watch.SightChange), "Lost", "json:\"lost\"")
	tagged(t, *new(watch.SightChange), "For", "json:\"forMs,omitempty\"")
	tagged(t, *new(watch.SightChange), "Code", "json:\"code,omitempty\"")
	tagged(t, *new(watch.SightChange), "Message", "json:\"message,omitempty\"")
	tagged(t, *new(watch.Snapshot), "Brokers", "json:\"brokers,omitempty\"")
	tagged(t, *new(watch.Snapshot), "Partitions", "json:\"partitions,omitempty\"")
	tagged(t, *new(watch.Snapshot), "Controller", "json:\"controller,omitempty\"")
	tagged(t, *new(watch.Snapshot), "Groups", "json:\"groups,omitempty\"")
	tagged(t, *new(watch.Snapshot), "Absent", "json:\"absent,omitempty\"")
	tagged(t, *new(watch.Snapshot), "AbsentTopics", "json:\"absentTopics,omitempty\"")
	tagged(t, *new(watch.Span), "AtLeast", "json:\"atLeastMs\"")
	tagged(t, *new(watch.Span), "AtMost", "json:\"atMostMs\"")
	tagged(t, *new(watch.TopicChange), "Topic", "json:\"topic\"")
	tagged(t, *new(watch.TopicChange), "From", "json:\"from\"")
	tagged(t, *new(watch.TopicChange), "To", "json:\"to\"")
	tagged(t, *new(watch.TopicChange), "Anew", "json:\"anew\"")
	tagged(t, *new(watch.TopicChange), "Partitions", "json:\"partitions\"")
	tagged(t, *new(watch.TopicPartitions), "Topic", "json:\"topic\"")
	tagged(t, *new(watch.TopicPartitions), "Partitions", "json:\"partitions\"")
	tagged(t, *new(explain.Account), "Cause", "json:\"cause\"")
	tagged(t, *new(explain.Account), "Verdict", "json:\"verdict\"")
	tagged(t, *new(explain.Account), "Rebalances", "json:\"rebalances\"")
	tagged(t, *new(explain.Account), "At", "json:\"at\"")
	tagged(t, *new(explain.Diagnosis), "Group", "json:\"group\"")
	tagged(t, *new(explain.Diagnosis), "From", "json:\"from\"")
	tagged(t, *new(explain.Diagnosis), "To", "json:\"to\"")
	tagged(t, *new(explain.Diagnosis), "Sources", "json:\"sources\"")
	tagged(t, *new(explain.Diagnosis), "Rebalances", "json:\"rebalances\"")
	tagged(t, *new(explain.Diagnosis), "Unseen", "json:\"unseen\"")
	tagged(t, *new(explain.Diagnosis), "Accounts", "json:\"accounts\"")
	tagged(t, *new(explain.Diagnosis), "NotStable", "json:\"notStableMs\"")
	tagged(t, *new(explain.Diagnosis), "State", "json:\"state\"")
	tagged(t, *new(explain.Diagnosis), "Members", "json:\"members\"")
	tagged(t, *new(explain.Diagnosis), "Verdicts", "json:\"verdicts\"")
	tagged(t, *new(explain.Diagnosis), "Unknown", "json:\"unknown\"")
	tagged(t, *new(explain.Evidence), "At", "json:\"at\"")
	tagged(t, *new(explain.Evidence), "Source", "json:\"source\"")
	tagged(t, *new(explain.Evidence), "Text", "json:\"text\"")
	tagged(t, *new(explain.Said), "Member", "json:\"member,omitempty\"")
	tagged(t, *new(explain.Said), "Instance", "json:\"instance,omitempty\"")
	tagged(t, *new(explain.Said), "ClientID", "json:\"clientId,omitempty\"")
	tagged(t, *new(explain.Said), "Host", "json:\"host,omitempty\"")
	tagged(t, *new(explain.Said), "Kind", "json:\"kind\"")
	tagged(t, *new(explain.Said), "Subject", "json:\"subject,omitempty\"")
	tagged(t, *new(explain.Said), "Generation", "json:\"generation,omitempty\"")
	tagged(t, *new(explain.Said), "Error", "json:\"error,omitempty\"")
	tagged(t, *new(explain.Said), "Protocol", "json:\"protocol,omitempty\"")
	tagged(t, *new(explain.Said), "Topics", "json:\"topics,omitempty\"")
	tagged(t, *new(explain.Said), "State", "json:\"state,omitempty\"")
	tagged(t, *new(explain.Said), "SessionTimeout", "json:\"sessionTimeoutMs,omitempty\"")
	tagged(t, *new(explain.Said), "RebalanceTimeout", "json:\"rebalanceTimeoutMs,omitempty\"")
	tagged(t, *new(explain.Said), "Causes", "json:\"causes,omitempty\"")
	tagged(t, *new(explain.SaidCause), "Kind", "json:\"kind\"")
	tagged(t, *new(explain.SaidCause), "Member", "json:\"member,omitempty\"")
	tagged(t, *new(explain.SaidCause), "Topic", "json:\"topic,omitempty\"")
	tagged(t, *new(explain.SaidCause), "Detail", "json:\"detail,omitempty\"")
	tagged(t, *new(explain.Verdict), "Cause", "json:\"cause\"")
	tagged(t, *new(explain.Verdict), "Sure", "json:\"sure\"")
	tagged(t, *new(explain.Verdict), "Members", "json:\"members\"")
	tagged(t, *new(explain.Verdict), "Says", "json:\"says\"")
	tagged(t, *new(explain.Verdict), "Do", "json:\"do\"")
	tagged(t, *new(explain.Verdict), "Evidence", "json:\"evidence\"")
	tagged(t, *new(explain.Verdict), "Explains", "json:\"explains\"")
	tagged(t, *new(explain.Verdict), "Prolongs", "json:\"prolongs\"")
	tagged(t, *new(predict.Change), "From", "json:\"from\"")
	tagged(t, *new(predict.Change), "To", "json:\"to\"")
	tagged(t, *new(predict.Change), "Reason", "json:\"reason\"")
	tagged(t, *new(predict.Change), "Alternatives", "json:\"alternatives\"")
	tagged(t, *new(predict.Controller), "From", "json:\"from\"")
	tagged(t, *new(predict.Controller), "Candidates", "json:\"candidates\"")
	tagged(t, *new(predict.Controller), "Quorum", "json:\"quorum\"")
	tagged(t, *new(predict.CoordinatorChange), "Group", "json:\"group\"")
	tagged(t, *new(predict.CoordinatorChange), "Partition", "json:\"partition\"")
	tagged(t, *new(predict.CoordinatorChange), "From", "json:\"from\"")
	tagged(t, *new(predict.CoordinatorChange), "To", "json:\"to\"")
	tagged(t, *new(predict.CoordinatorChange), "Alternatives", "json:\"alternatives\"")
	tagged(t, *new(predict.Election), "From", "json:\"from\"")
	tagged(t, *new(predict.Election), "To", "json:\"to\"")
	tagged(t, *new(predict.Election), "Reason", "json:\"reason\"")
	tagged(t, *new(predict.Election), "Result", "json:\"result\"")
	tagged(t, *new(predict.OfflinePartition), "Already", "json:\"already\"")
	tagged(t, *new(predict.Outcome), "Partitions", "json:\"partitions\"")
	tagged(t, *new(predict.Outcome), "Coordinators", "json:\"coordinators\"")
	tagged(t, *new(predict.Outcome), "Controller", "json:\"controller\"")
	tagged(t, *new(predict.Outcome), "Offline", "json:\"offline\"")
	tagged(t, *new(predict.Outcome), "UnderMinISR", "json:\"underMinIsr\"")
	tagged(t, *new(predict.Outcome), "Elections", "json:\"-\"")
	tagged(t, *new(predict.Outcome), "Idle", "json:\"-\"")
	tagged(t, *new(predict.Outcome), "After", "json:\"-\"")
	tagged(t, *new(predict.Quorum), "Voters", "json:\"voters\"")
	tagged(t, *new(predict.Quorum), "Up", "json:\"up\"")
	tagged(t, *new(predict.Quorum), "Majority", "json:\"majority\"")
	tagged(t, *new(predict.Quorum), "Kept", "json:\"kept\"")
	tagged(t, *new(predict.Rolling), "Rounds", "json:\"rounds,omitempty\"")
	tagged(t, *new(predict.Round), "Nodes", "json:\"nodes\"")
	tagged(t, *new(predict.TopicPartition), "Topic", "json:\"topic\"")
	tagged(t, *new(predict.TopicPartition), "Partition", "json:\"partition\"")
	tagged(t, *new(predict.UnderMinISR), "InSync", "json:\"inSync\"")
	tagged(t, *new(predict.UnderMinISR), "MinISR", "json:\"minIsr\"")
	tagged(t, *new(predict.UnderMinISR), "Already", "json:\"already\"")
	tagged(t, *new(inspect.Answer[int]), "ClusterID", "json:\"clusterId\"")
	tagged(t, *new(inspect.Answer[int]), "ObservedAt", "json:\"observedAt\"")
	tagged(t, *new(inspect.Answer[int]), "Data", "json:\"data\"")
	tagged(t, *new(inspect.Answer[int]), "Warnings", "json:\"warnings\"")
	tagged(t, *new(inspect.Answer[int]), "Errors", "json:\"errors\"")
	tagged(t, *new(inspect.Broker), "ID", "json:\"id\"")
	tagged(t, *new(inspect.Broker), "Up", "json:\"up\"")
	tagged(t, *new(inspect.Broker), "Host", "json:\"host\"")
	tagged(t, *new(inspect.Broker), "Port", "json:\"port\"")
	tagged(t, *new(inspect.Broker), "Rack", "json:\"rack\"")
	tagged(t, *new(inspect.BrokerLoad), "Leads", "json:\"leads\"")
	tagged(t, *new(inspect.BrokerLoad), "Preferred", "json:\"preferred\"")
	tagged(t, *new(inspect.BrokerLoad), "Replicas", "json:\"replicas\"")
	tagged(t, *new(inspect.BrokerLoad), "Skew", "json:\"skew\"")
	tagged(t, *new(inspect.Candidacy), "Candidate", "json:\"candidate\"")
	tagged(t, *new(inspect.Candidacy), "Priority", "json:\"priority\"")
	tagged(t, *new(inspect.Candidacy), "TakesOver", "json:\"takesOver\"")
	tagged(t, *new(inspect.Candidacy), "Payload", "json:\"payload\"")
	tagged(t, *new(inspect.Candidacy), "PayloadText", "json:\"payloadText\"")
	tagged(t, *new(inspect.Controller), "Mode", "json:\"mode\"")
	tagged(t, *new(inspect.Controller), "Node", "json:\"node\"")
	tagged(t, *new(inspect.Controller), "Epoch", "json:\"epoch\"")
	tagged(t, *new(inspect.Controller), "Source", "json:\"source\"")
	tagged(t, *new(inspect.Controller), "Dynamic", "json:\"dynamic\"")
	tagged(t, *new(inspect.Controller), "HighWatermark", "json:\"highWatermark\"")
	tagged(t, *new(inspect.Controller), "Voters", "json:\"voters\"")
	tagged(t, *new(inspect.Controller), "Observers", "json:\"observers\"")
	tagged(t, *new(inspect.Controller), "ZooKeeper", "json:\"zookeeper\"")
	tagged(t, *new(inspect.Coordinator), "Kind", "json:\"kind\"")
	tagged(t, *new(inspect.Coordinator), "Name", "json:\"name\"")
	tagged(t, *new(inspect.Coordinator), "Topic", "json:\"topic\"")
	tagged(t, *new(inspect.Coordinator), "Hash", "json:\"hash\"")
	tagged(t, *new(inspect.Coordinator), "Partition", "json:\"partition\"")
	tagged(t, *new(inspect.Coordinator), "PartitionCount", "json:\"partitionCount\"")
	tagged(t, *new(inspect.Coordinator), "Leader", "json:\"leader\"")
	tagged(t, *new(inspect.Coordinator), "LeaderEpoch", "json:\"leaderEpoch\"")
	tagged(t, *new(inspect.Coordinator), "ISR", "json:\"isr\"")
	tagged(t, *new(inspect.Coordinator), "Coordinator", "json:\"coordinator\"")
	tagged(t, *new(inspect.Coordinator), "Agrees", "json:\"agrees\"")
	tagged(t, *new(inspect.Elected), "Member", "json:\"member\"")
	tagged(t, *new(inspect.Elected), "Ballot", "json:\"ballot\"")
	tagged(t, *new(inspect.Elected), "HandsOver", "json:\"handsOver\"")
	tagged(t, *new(inspect.Elected), "Priority", "json:\"priority\"")
	tagged(t, *new(inspect.Elected), "Payload", "json:\"payload\"")
	tagged(t, *new(inspect.Elected), "PayloadText", "json:\"payloadText\"")
	tagged(t, *new(inspect.Endpoint), "Listener", "json:\"listener\"")
	tagged(t, *new(inspect.Endpoint), "Host", "json:\"host\"")
	tagged(t, *new(inspect.Endpoint), "Port", "json:\"port\"")
	tagged(t, *new(inspect.Group), "Group", "json:\"group\"")
	tagged(t, *new(inspect.Group), "Type", "json:\"type\"")
	tagged(t, *new(inspect.Group), "State", "json:\"state\"")
	tagged(t, *new(inspect.Group), "ProtocolType", "json:\"protocolType\"")
	tagged(t, *new(inspect.Group), "Assignor", "json:\"assignor\"")
	tagged(t, *new(inspect.Group), "Generation", "json:\"generation\"")
	tagged(t, *new(inspect.Group), "Epoch", "json:\"epoch\"")
	tagged(t, *new(inspect.Group), "TargetEpoch", "json:\"targetEpoch\"")
	tagged(t, *new(inspect.Group), "Since", "json:\"since\"")
	tagged(t, *new(inspect.Group), "HeldUpBy", "json:\"heldUpBy\"")
	tagged(t, *new(inspect.Group), "Lag", "json:\"lag\"")
	tagged(t, *new(inspect.Group), "Leader", "json:\"leader\"")
	tagged(t, *new(inspect.Group), "Elected", "json:\"elected\"")
	tagged(t, *new(inspect.Group), "Coordinator", "json:\"coordinator\"")
	tagged(t, *new(inspect.Group), "OffsetsPartition", "json:\"offsetsPartition\"")
	tagged(t, *new(inspect.Group), "Members", "json:\"members\"")
	tagged(t, *new(inspect.GroupLag), "Records", "json:\"records\"")
	tagged(t, *new(inspect.GroupLag), "StableRecords", "json:\"stableRecords\"")
	tagged(t, *new(inspect.GroupLag), "Uncommitted", "json:\"uncommitted\"")
	tagged(t, *new(inspect.GroupLag), "Unknown", "json:\"unknown\"")
	tagged(t, *new(inspect.GroupLag), "Lost", "json:\"lost\"")
	tagged(t, *new(inspect.GroupLag), "Partitions", "json:\"partitions\"")
	tagged(t, *new(inspect.HoldUp), "Member", "json:\"member\"")
	tagged(t, *new(inspect.HoldUp), "Epoch", "json:\"epoch\"")
	tagged(t, *new(inspect.HoldUp), "Revoke", "json:\"revoke\"")
	tagged(t, *new(inspect.HoldUp), "Waiting", "json:\"waiting\"")
	tagged(t, *new(inspect.LogEntry), "Offset", "json:\"offset\"")
	tagged(t, *new(inspect.LogEntry), "Timestamp", "json:\"timestamp\"")
	tagged(t, *new(inspect.LogEntry), "Kind", "json:\"kind\"")
	tagged(t, *new(inspect.LogEntry), "Type", "json:\"type\"")
	tagged(t, *new(inspect.LogEntry), "Deleted", "json:\"deleted\"")
	tagged(t, *new(inspect.LogEntry), "Member", "json:\"member\"")
	tagged(t, *new(inspect.LogEntry), "Unreadable", "json:\"unreadable\"")
	tagged(t, *new(inspect.LogEntry), "Generation", "json:\"generation,omitempty\"")
	tagged(t, *new(inspect.LogEntry), "Commit", "json:\"commit,omitempty\"")
	tagged(t, *new(inspect.LogEntry), "Transaction", "json:\"transaction,omitempty\"")
	tagged(t, *new(inspect.LogEntry), "Epoch", "json:\"epoch,omitempty\"")
	tagged(t, *new(inspect.LogEntry), "Details", "json:\"details,omitempty\"")
	tagged(t, *new(inspect.LogEntry), "Assignment", "json:\"assignment,omitempty\"")
	tagged(t, *new(inspect.LogEntry), "Topics", "json:\"topics,omitempty\"")
	tagged(t, *new(inspect.LogEntry), "ShareState", "json:\"shareState,omitempty\"")
	tagged(t, *new(inspect.LoggedAssignment), "Epoch", "json:\"epoch\"")
	tagged(t, *new(inspect.LoggedAssignment), "PreviousEpoch", "json:\"previousEpoch\"")
	tagged(t, *new(inspect.LoggedAssignment), "State", "json:\"state\"")
	tagged(t, *new(inspect.LoggedAssignment), "Assigned", "json:\"assigned\"")
	tagged(t, *new(inspect.LoggedAssignment), "Revoking", "json:\"revoking\"")
	tagged(t, *new(inspect.LoggedAssignment), "Tasks", "json:\"tasks,omitempty\"")
	tagged(t, *new(inspect.LoggedCommit), "Topic", "json:\"topic\"")
	tagged(t, *new(inspect.LoggedCommit), "Partition", "json:\"partition\"")
	tagged(t, *new(inspect.LoggedCommit), "Offset", "json:\"offset\"")
	tagged(t, *new(inspect.LoggedCommit), "LeaderEpoch", "json:\"leaderEpoch\"")
	tagged(t, *new(inspect.LoggedCommit), "Metadata", "json:\"metadata\"")
	tagged(t, *new(inspect.LoggedCommit), "CommittedAt", "json:\"committedAt\"")
	tagged(t, *new(inspect.LoggedGeneration), "Generation", "json:\"generation\"")
	tagged(t, *new(inspect.LoggedGeneration), "ProtocolType", "json:\"protocolType\"")
	tagged(t, *new(inspect.LoggedGeneration), "Assignor", "json:\"assignor\"")
	tagged(t, *new(inspect.LoggedGeneration), "Leader", "json:\"leader\"")
	tagged(t, *new(inspect.LoggedGeneration), "Elected", "json:\"elected,omitempty\"")
	tagged(t, *new(inspect.LoggedGeneration), "Since", "json:\"since\"")
	tagged(t, *new(inspect.LoggedGeneration), "Members", "json:\"members\"")
	tagged(t, *new(inspect.LoggedGeneration), "Joined", "json:\"joined\"")
	tagged(t, *new(inspect.LoggedGeneration), "Left", "json:\"left\"")
	tagged(t, *new(inspect.LoggedMember), "ID", "json:\"id\"")
	tagged(t, *new(inspect.LoggedMember), "Instance", "json:\"instance\"")
	tagged(t, *new(inspect.LoggedMember), "Rack", "json:\"rack\"")
	tagged(t, *new(inspect.LoggedMember), "ClientID", "json:\"clientId\"")
	tagged(t, *new(inspect.LoggedMember), "Host", "json:\"host\"")
	tagged(t, *new(inspect.LoggedMember), "SessionTimeout", "json:\"sessionTimeout\"")
	tagged(t, *new(inspect.LoggedMember), "RebalanceTimeout", "json:\"rebalanceTimeout\"")
	tagged(t, *new(inspect.LoggedMember), "Topics", "json:\"topics\"")
	tagged(t, *new(inspect.LoggedMember), "Pattern", "json:\"pattern\"")
	tagged(t, *new(inspect.LoggedMember), "Owned", "json:\"owned\"")
	tagged(t, *new(inspect.LoggedMember), "Assigned", "json:\"assigned\"")
	tagged(t, *new(inspect.LoggedMember), "Assignor", "json:\"assignor\"")
	tagged(t, *new(inspect.LoggedMember), "Classic", "json:\"classic\"")
	tagged(t, *new(inspect.LoggedMember), "Traits", "json:\"traits\"")
	tagged(t, *new(inspect.LoggedMember), "ProcessID", "json:\"processId,omitempty\"")
	tagged(t, *new(inspect.LoggedMember), "Tags", "json:\"tags,omitempty\"")
	tagged(t, *new(inspect.LoggedShareState), "Initializing", "json:\"initializing\"")
	tagged(t, *new(inspect.LoggedShareState), "Initialized", "json:\"initialized\"")
	tagged(t, *new(inspect.LoggedShareState), "Deleting", "json:\"deleting\"")
	tagged(t, *new(inspect.LoggedTasks), "Active", "json:\"active\"")
	tagged(t, *new(inspect.LoggedTasks), "Standby", "json:\"standby\"")
	tagged(t, *new(inspect.LoggedTasks), "Warmup", "json:\"warmup\"")
	tagged(t, *new(inspect.LoggedTasks), "Revoking", "json:\"revoking\"")
	tagged(t, *new(inspect.LoggedTopics), "Pattern", "json:\"pattern\"")
	tagged(t, *new(inspect.LoggedTopics), "Topics", "json:\"topics\"")
	tagged(t, *new(inspect.Member), "ID", "json:\"id\"")
	tagged(t, *new(inspect.Member), "Instance", "json:\"instance\"")
	tagged(t, *new(inspect.Member), "ClientID", "json:\"clientId\"")
	tagged(t, *new(inspect.Member), "Host", "json:\"host\"")
	tagged(t, *new(inspect.Member), "Rack", "json:\"rack\"")
	tagged(t, *new(inspect.Member), "Leader", "json:\"leader\"")
	tagged(t, *new(inspect.Member), "Epoch", "json:\"epoch\"")
	tagged(t, *new(inspect.Member), "Topics", "json:\"topics\"")
	tagged(t, *new(inspect.Member), "Assigned", "json:\"assigned\"")
	tagged(t, *new(inspect.Member), "Owned", "json:\"owned\"")
	tagged(t, *new(inspect.Member), "Target", "json:\"target\"")
	tagged(t, *new(inspect.Member), "Classic", "json:\"classic\"")
	tagged(t, *new(inspect.Member), "Traits", "json:\"traits\"")
	tagged(t, *new(inspect.Member), "Candidacy", "json:\"candidacy\"")
	tagged(t, *new(inspect.Member), "Lag", "json:\"lag\"")
	tagged(t, *new(inspect.Migration), "Stage", "json:\"stage\"")
	tagged(t, *new(inspect.Migration), "Controller", "json:\"controller\"")
	tagged(t, *new(inspect.Migration), "ControllerEpoch", "json:\"controllerEpoch\"")
	tagged(t, *new(inspect.Migration), "MetadataOffset", "json:\"metadataOffset\"")
	tagged(t, *new(inspect.Migration), "MetadataEpoch", "json:\"metadataEpoch\"")
	tagged(t, *new(inspect.Migration), "Written", "json:\"written\"")
	tagged(t, *new(inspect.OffsetsHistory), "Group", "json:\"group\"")
	tagged(t, *new(inspect.OffsetsHistory), "Partition", "json:\"partition\"")
	tagged(t, *new(inspect.OffsetsHistory), "Start", "json:\"start\"")
	tagged(t, *new(inspect.OffsetsHistory), "End", "json:\"end\"")
	tagged(t, *new(inspect.OffsetsHistory), "From", "json:\"from\"")
	tagged(t, *new(inspect.OffsetsHistory), "Complete", "json:\"complete\"")
	tagged(t, *new(inspect.OffsetsHistory), "Entries", "json:\"entries\"")
	tagged(t, *new(inspect.OffsetsHistory), "Records", "json:\"records\"")
	tagged(t, *new(inspect.OffsetsHistory), "Others", "json:\"others\"")
	tagged(t, *new(inspect.OffsetsHistory), "Unknown", "json:\"unknown\"")
	tagged(t, *new(inspect.Partition), "Topic", "json:\"topic\"")
	tagged(t, *new(inspect.Partition), "Partition", "json:\"partition\"")
	tagged(t, *new(inspect.Partition), "Leader", "json:\"leader\"")
	tagged(t, *new(inspect.Partition), "LeaderEpoch", "json:\"leaderEpoch\"")
	tagged(t, *new(inspect.Partition), "Preferred", "json:\"preferred\"")
	tagged(t, *new(inspect.Partition), "Replicas", "json:\"replicas\"")
	tagged(t, *new(inspect.Partition), "Racks", "json:\"racks\"")
	tagged(t, *new(inspect.Partition), "ISR", "json:\"isr\"")
	tagged(t, *new(inspect.Partition), "ELR", "json:\"elr\"")
	tagged(t, *new(inspect.Partition), "LastKnownELR", "json:\"lastKnownElr\"")
	tagged(t, *new(inspect.Partition), "Offline", "json:\"offline\"")
	tagged(t, *new(inspect.Partition), "OfflineReplicas", "json:\"offlineReplicas\"")
	tagged(t, *new(inspect.Partition), "UnderReplicated", "json:\"underReplicated\"")
	tagged(t, *new(inspect.Partition), "MinISR", "json:\"minIsr\"")
	tagged(t, *new(inspect.Partition), "UnderMinISR", "json:\"underMinIsr\"")
	tagged(t, *new(inspect.PartitionLag), "Topic", "json:\"topic\"")
	tagged(t, *new(inspect.PartitionLag), "Partition", "json:\"partition\"")
	tagged(t, *new(inspect.PartitionLag), "Member", "json:\"member\"")
	tagged(t, *new(inspect.PartitionLag), "Committed", "json:\"committed\"")
	tagged(t, *new(inspect.PartitionLag), "Uncommitted", "json:\"uncommitted\"")
	tagged(t, *new(inspect.PartitionLag), "Start", "json:\"start\"")
	tagged(t, *new(inspect.PartitionLag), "Stable", "json:\"stable\"")
	tagged(t, *new(inspect.PartitionLag), "End", "json:\"end\"")
	tagged(t, *new(inspect.PartitionLag), "Lag", "json:\"lag\"")
	tagged(t, *new(inspect.PartitionLag), "StableLag", "json:\"stableLag\"")
	tagged(t, *new(inspect.PartitionLag), "Lost", "json:\"lost\"")
	tagged(t, *new(inspect.Problem), "Code", "json:\"code\"")
	tagged(t, *new(inspect.Problem), "Target", "json:\"target\"")
	tagged(t, *new(inspect.Problem), "Message", "json:\"message\"")
	tagged(t, *new(inspect.Problem), "Cause", "json:\"-\"")
	tagged(t, *new(inspect.QuorumNode), "Node", "json:\"node\"")
	tagged(t, *new(inspect.QuorumNode), "Directory", "json:\"directory\"")
	tagged(t, *new(inspect.QuorumNode), "LogEndOffset", "json:\"logEndOffset\"")
	tagged(t, *new(inspect.QuorumNode), "Lag", "json:\"lag\"")
	tagged(t, *new(inspect.QuorumNode), "LastFetch", "json:\"lastFetch\"")
	tagged(t, *new(inspect.QuorumNode), "LastCaughtUp", "json:\"lastCaughtUp\"")
	tagged(t, *new(inspect.QuorumNode), "Endpoints", "json:\"endpoints\"")
	tagged(t, *new(inspect.TopicPartitions), "Topic", "json:\"topic\"")
	tagged(t, *new(inspect.TopicPartitions), "Partitions", "json:\"partitions\"")
	tagged(t, *new(inspect.Traits), "Capacity", "json:\"capacity\"")
	tagged(t, *new(inspect.Traits), "MaxPartitions", "json:\"maxPartitions,omitempty\"")
	tagged(t, *new(inspect.Traits), "MaxWeight", "json:\"maxWeight,omitempty\"")
	tagged(t, *new(inspect.Traits), "Labels", "json:\"labels\"")
	tagged(t, *new(inspect.Traits), "Draining", "json:\"draining\"")
	tagged(t, *new(inspect.Transaction), "ProducerID", "json:\"producerId\"")
	tagged(t, *new(inspect.Transaction), "ProducerEpoch", "json:\"producerEpoch\"")
	tagged(t, *new(inspect.Transaction), "Outcome", "json:\"outcome\"")
	tagged(t, *new(inspect.UnknownRecords), "Type", "json:\"type\"")
	tagged(t, *new(inspect.UnknownRecords), "Known", "json:\"known\"")
	tagged(t, *new(inspect.UnknownRecords), "Count", "json:\"count\"")
	tagged(t, *new(inspect.UnknownRecords), "Newest", "json:\"newest\"")
	tagged(t, *new(inspect.ZooKeeper), "Since", "json:\"since\"")
	tagged(t, *new(inspect.ZooKeeper), "KRaftEpoch", "json:\"kraftEpoch\"")
	tagged(t, *new(inspect.ZooKeeper), "Brokers", "json:\"brokers\"")
	tagged(t, *new(inspect.ZooKeeper), "Migration", "json:\"migration\"")
	tagged(t, *new(act.Election), "From", "json:\"from\"")
	tagged(t, *new(act.Election), "Predicted", "json:\"predicted\"")
	tagged(t, *new(act.Election), "Reason", "json:\"reason\"")
	tagged(t, *new(act.Election), "To", "json:\"to\"")
	tagged(t, *new(act.Election), "Result", "json:\"result\"")
	tagged(t, *new(act.Election), "Done", "json:\"done\"")
	tagged(t, *new(zk.Event), "Kind", "json:\"kind\"")
	tagged(t, *new(zk.Event), "At", "json:\"at\"")
	tagged(t, *new(zk.Event), "From", "json:\"from\"")
	tagged(t, *new(zk.Event), "To", "json:\"to\"")
	tagged(t, *new(zk.Event), "Missed", "json:\"missed\"")
	tagged(t, *new(zk.Event), "Up", "json:\"up\"")
	tagged(t, *new(zk.Event), "Down", "json:\"down\"")
	tagged(t, *new(zk.Event), "Controller", "json:\"controller\"")
	tagged(t, *new(zk.Event), "Problem", "json:\"problem\"")
	tagged(t, *new(member.Cause), "Kind", "json:\"kind\"")
	tagged(t, *new(member.Cause), "Member", "json:\"member,omitempty\"")
	tagged(t, *new(member.Cause), "Topic", "json:\"topic,omitempty\"")
	tagged(t, *new(member.Cause), "Detail", "json:\"detail,omitempty\"")
	tagged(t, *new(member.Fence), "Group", "json:\"group\"")
	tagged(t, *new(member.Fence), "Member", "json:\"member\"")
	tagged(t, *new(member.Fence), "Number", "json:\"number\"")
	tagged(t, *new(member.Traits), "Capacity", "json:\"capacity,omitempty\"")
	tagged(t, *new(member.Traits), "MaxPartitions", "json:\"maxPartitions,omitempty\"")
	tagged(t, *new(member.Traits), "MaxWeight", "json:\"maxWeight,omitempty\"")
	tagged(t, *new(member.Traits), "Labels", "json:\"labels,omitempty\"")
	tagged(t, *new(member.Traits), "Draining", "json:\"draining,omitempty\"")
}

func TestAPIOf_59eaf87(t *testing.T) {
	var _ func(*assign.Review, assign.Plan) (err error) = (*assign.Review).Validate
	var _ **watch.Millis = &new(watch.LagChange).Age
	var _ **watch.Millis = &new(watch.LagChange).LostIn
	var _ *time.Time = &new(watch.Offset).Due
	var _ *explain.Client
	var _ *watch.MemberRef = &new(explain.Client).MemberRef
	var _ *[]int = &new(explain.Client).Verdicts
	var _ *[]explain.Had = &new(explain.Client).Had
	var _ *[]explain.ClientEvent = &new(explain.Client).Events
	var _ *explain.ClientEvent
	var _ *explain.Span = &new(explain.ClientEvent).Span
	var _ *explain.EventKind = &new(explain.ClientEvent).Kind
	var _ *string = &new(explain.ClientEvent).Error
	var _ **explain.Timeline = &new(explain.Diagnosis).Timeline
	var _ *explain.EventKind
	var _ *explain.Had
	var _ *explain.Span = &new(explain.Had).Span
	var _ *string = &new(explain.Had).Member
	var _ *[]watch.TopicPartitions = &new(explain.Had).Partitions
	var _ *explain.Period
	var _ *explain.Span = &new(explain.Period).Span
	var _ *[]explain.Span = &new(explain.Period).Seen
	var _ *explain.Rebalance
	var _ *explain.Span = &new(explain.Rebalance).Span
	var _ **int32 = &new(explain.Rebalance).Generation
	var _ *bool = &new(explain.Rebalance).IsEpoch
	var _ *int = &new(explain.Rebalance).Members
	var _ *int = &new(explain.Rebalance).Unseen
	var _ **int = &new(explain.Rebalance).Verdict
	var _ func(group string, observations []explain.Observation, limits explain.Limits, period explain.Period) explain.Diagnosis = explain.Replay
	var _ *explain.Span
	var _ *time.Time = &new(explain.Span).From
	var _ *time.Time = &new(explain.Span).To
	var _ *explain.Timeline
	var _ *explain.Span = &new(explain.Timeline).Span
	var _ *[]explain.Client = &new(explain.Timeline).Clients
	var _ *[]explain.Rebalance = &new(explain.Timeline).Rebalances
	var _ *[]explain.Unowned = &new(explain.Timeline).Unowned
	var _ *[]explain.Span = &new(explain.Timeline).Unseen
	var _ *explain.Unowned
	var _ *explain.Span = &new(explain.Unowned).Span
	var _ *int = &new(explain.Unowned).Partitions
	var _ *int = &new(explain.Unowned).Of
	var _ *problem.BrokerError
	var _ *int32 = &new(problem.BrokerError).Node
	var _ *error = &new(problem.BrokerError).Err
	var _ func(*problem.BrokerError) string = (*problem.BrokerError).Error
	var _ func(*problem.BrokerError) error = (*problem.BrokerError).Unwrap
	var _ *problem.Code
	var _ func(names []string) string = problem.FewOf
	var _ func(err error, target string, doing string, acl string) problem.Problem = problem.From
	var _ func() *problem.Reasons = problem.NewReasons
	var _ *problem.Problem
	var _ *problem.Code = &new(problem.Problem).Code
	var _ *string = &new(problem.Problem).Target
	var _ *string = &new(problem.Problem).Message
	var _ *error = &new(problem.Problem).Cause
	var _ func(*problem.Problem) string = (*problem.Problem).Error
	var _ func(*problem.Problem) error = (*problem.Problem).Unwrap
	var _ *problem.Reasons
	var _ func(*problem.Reasons, string, error) = (*problem.Reasons).Add
	var _ func(*problem.Reasons, func(err error, which string, target string) problem.Problem) []problem.Problem = (*problem.Reasons).Problems
	var _ func(client *kgo.Client, err error) problem.Problem = problem.UnreachableCluster
	var _ *offsetslog.Assignment
	var _ **int32 = &new(offsetslog.Assignment).Epoch
	var _ **int32 = &new(offsetslog.Assignment).PreviousEpoch
	var _ **string = &new(offsetslog.Assignment).State
	var _ *[]watch.TopicPartitions = &new(offsetslog.Assignment).Assigned
	var _ *[]watch.TopicPartitions = &new(offsetslog.Assignment).Revoking
	var _ **offsetslog.Tasks = &new(offsetslog.Assignment).Tasks
	var _ func(raw []byte) iter.Seq[[]byte] = offsetslog.Batches
	var _ *offsetslog.Candidacy
	var _ *bool = &new(offsetslog.Candidacy).Candidate
	var _ *int32 = &new(offsetslog.Candidacy).Priority
	var _ *bool = &new(offsetslog.Candidacy).TakesOver
	var _ *[]byte = &new(offsetslog.Candidacy).Payload
	var _ **string = &new(offsetslog.Candidacy).PayloadText
	var _ *offsetslog.ClassicMember
	var _ *[]string = &new(offsetslog.ClassicMember).Topics
	var _ *[]watch.TopicPartitions = &new(offsetslog.ClassicMember).Owned
	var _ **string = &new(offsetslog.ClassicMember).Rack
	var _ **offsetslog.Traits = &new(offsetslog.ClassicMember).Traits
	var _ *[]watch.TopicPartitions = &new(offsetslog.ClassicMember).Assigned
	var _ **int32 = &new(offsetslog.ClassicMember).JoinedWith
	var _ *bool = &new(offsetslog.ClassicMember).UserData
	var _ **offsetslog.Candidacy = &new(offsetslog.ClassicMember).Candidacy
	var _ *offsetslog.Commit
	var _ *string = &new(offsetslog.Commit).Topic
	var _ *int32 = &new(offsetslog.Commit).Partition
	var _ **int64 = &new(offsetslog.Commit).Offset
	var _ **int32 = &new(offsetslog.Commit).LeaderEpoch
	var _ *string = &new(offsetslog.Commit).Metadata
	var _ **time.Time = &new(offsetslog.Commit).CommittedAt
	var _ func(number int16, value []byte, ids map[[16]byte]bool) (*offsetslog.Assignment, error) = offsetslog.DecodeAssignment
	var _ func(value []byte) (offsetslog.Head, error) = offsetslog.DecodeEpoch
	var _ func(value []byte) (*offsetslog.Generation, error) = offsetslog.DecodeGeneration
	var _ func(value []byte) (offsetslog.Head, error) = offsetslog.DecodeHead
	var _ *offsetslog.Entry
	var _ *int64 = &new(offsetslog.Entry).Offset
	var _ *time.Time = &new(offsetslog.Entry).Timestamp
	var _ *offsetslog.Kind = &new(offsetslog.Entry).Kind
	var _ **string = &new(offsetslog.Entry).Type
	var _ *bool = &new(offsetslog.Entry).Deleted
	var _ **string = &new(offsetslog.Entry).Member
	var _ **string = &new(offsetslog.Entry).Unreadable
	var _ **offsetslog.Generation = &new(offsetslog.Entry).Generation
	var _ **offsetslog.Commit = &new(offsetslog.Entry).Commit
	var _ **offsetslog.Transaction = &new(offsetslog.Entry).Transaction
	var _ **int32 = &new(offsetslog.Entry).Epoch
	var _ **offsetslog.Member = &new(offsetslog.Entry).Details
	var _ **offsetslog.Assignment = &new(offsetslog.Entry).Assignment
	var _ **offsetslog.Topics = &new(offsetslog.Entry).Topics
	var _ **offsetslog.ShareState = &new(offsetslog.Entry).ShareState
	var _ *error = &offsetslog.ErrBrokenKey
	var _ *error = &offsetslog.ErrUnknownType
	var _ *offsetslog.Generation
	var _ *int32 = &new(offsetslog.Generation).Generation
	var _ **string = &new(offsetslog.Generation).ProtocolType
	var _ **string = &new(offsetslog.Generation).Assignor
	var _ **string = &new(offsetslog.Generation).Leader
	var _ **watch.Elected = &new(offsetslog.Generation).Elected
	var _ **time.Time = &new(offsetslog.Generation).Since
	var _ *[]offsetslog.Member = &new(offsetslog.Generation).Members
	var _ *[]string = &new(offsetslog.Generation).Joined
	var _ *[]string = &new(offsetslog.Generation).Left
	var _ func(group string) int32 = offsetslog.Hash
	var _ *offsetslog.Head
	var _ *int32 = &new(offsetslog.Head).Generation
	var _ **string = &new(offsetslog.Head).Leader
	var _ *int64 = &new(offsetslog.Head).Since
	var _ *bool = &new(offsetslog.Head).Tombstone
	var _ func(protocolType string) bool = offsetslog.IsElection
	var _ *offsetslog.Key
	var _ *int16 = &new(offsetslog.Key).Number
	var _ *offsetslog.RecordType = &new(offsetslog.Key).RecordType
	var _ *string = &new(offsetslog.Key).Group
	var _ *string = &new(offsetslog.Key).Name
	var _ *offsetslog.Kind
	var _ *offsetslog.Member
	var _ *string = &new(offsetslog.Member).ID
	var _ **string = &new(offsetslog.Member).Instance
	var _ **string = &new(offsetslog.Member).Rack
	var _ *string = &new(offsetslog.Member).ClientID
	var _ *string = &new(offsetslog.Member).Host
	var _ **int32 = &new(offsetslog.Member).SessionTimeout
	var _ **int32 = &new(offsetslog.Member).RebalanceTimeout
	var _ *[]string = &new(offsetslog.Member).Topics
	var _ **string = &new(offsetslog.Member).Pattern
	var _ *[]watch.TopicPartitions = &new(offsetslog.Member).Owned
	var _ *[]watch.TopicPartitions = &new(offsetslog.Member).Assigned
	var _ **string = &new(offsetslog.Member).Assignor
	var _ *bool = &new(offsetslog.Member).Classic
	var _ **offsetslog.Traits = &new(offsetslog.Member).Traits
	var _ **string = &new(offsetslog.Member).ProcessID
	var _ *map[string]string = &new(offsetslog.Member).Tags
	var _ func(raw []byte) (offsetslog.Key, error) = offsetslog.ParseKey
	var _ func(group string, partitions int32) int32 = offsetslog.Partition
	var _ func(r *kgo.Record, key offsetslog.Key, ids map[[16]byte]bool) offsetslog.Entry = offsetslog.Read
	var _ func(protocolType string, assignor string, subscription []byte, assignment []byte) (offsetslog.ClassicMember, error) = offsetslog.ReadMember
	var _ *offsetslog.RecordType
	var _ *offsetslog.Kind = &new(offsetslog.RecordType).Kind
	var _ *string = &new(offsetslog.RecordType).GroupType
	var _ func(batch []byte) int32 = offsetslog.RecordsIn
	var _ *offsetslog.ShareState
	var _ *[]watch.TopicPartitions = &new(offsetslog.ShareState).Initializing
	var _ *[]watch.TopicPartitions = &new(offsetslog.ShareState).Initialized
	var _ *[]string = &new(offsetslog.ShareState).Deleting
	var _ *offsetslog.Tasks
	var _ *[]watch.TopicPartitions = &new(offsetslog.Tasks).Active
	var _ *[]watch.TopicPartitions = &new(offsetslog.Tasks).Standby
	var _ *[]watch.TopicPartitions = &new(offsetslog.Tasks).Warmup
	var _ *[]watch.TopicPartitions = &new(offsetslog.Tasks).Revoking
	var _ *offsetslog.Topics
	var _ **string = &new(offsetslog.Topics).Pattern
	var _ *[]string = &new(offsetslog.Topics).Topics
	var _ *offsetslog.Traits
	var _ *float64 = &new(offsetslog.Traits).Capacity
	var _ *int32 = &new(offsetslog.Traits).MaxPartitions
	var _ *float64 = &new(offsetslog.Traits).MaxWeight
	var _ *map[string]string = &new(offsetslog.Traits).Labels
	var _ *bool = &new(offsetslog.Traits).Draining
	var _ *offsetslog.Transaction
	var _ *int64 = &new(offsetslog.Transaction).ProducerID
	var _ *int16 = &new(offsetslog.Transaction).ProducerEpoch
	var _ *string = &new(offsetslog.Transaction).Outcome
	var _ *offsetslog.VerdictReader
	var _ func(*offsetslog.VerdictReader) *watch.Elected = (*offsetslog.VerdictReader).Elected
	var _ func(*offsetslog.VerdictReader, string, bool) *problem.Problem = (*offsetslog.VerdictReader).Problem
	var _ func(*offsetslog.VerdictReader, []byte) error = (*offsetslog.VerdictReader).Read
	var _ *bool = &new(inspect.Explaining).Timeline
	var _ *bool = &new(inspect.GroupDetails).Age
	var _ *string = &new(inspect.GroupDetails).Topic
	var _ **watch.Millis = &new(inspect.GroupLag).Age
	var _ **watch.Millis = &new(inspect.GroupLag).LostIn
	var _ func(*inspect.GroupLag, int64) *bool = (*inspect.GroupLag).Exceeds
	var _ func(*inspect.GroupLag, time.Duration) *bool = (*inspect.GroupLag).Older
	var _ *offsetslog.Kind = &new(inspect.LogEntry).Kind
	var _ **offsetslog.Generation = &new(inspect.LogEntry).Generation
	var _ **offsetslog.Commit = &new(inspect.LogEntry).Commit
	var _ **offsetslog.Transaction = &new(inspect.LogEntry).Transaction
	var _ **offsetslog.Member = &new(inspect.LogEntry).Details
	var _ **offsetslog.Assignment = &new(inspect.LogEntry).Assignment
	var _ **offsetslog.Topics = &new(inspect.LogEntry).Topics
	var _ **offsetslog.ShareState = &new(inspect.LogEntry).ShareState
	var _ *[]watch.TopicPartitions = &new(inspect.LoggedAssignment).Assigned
	var _ *[]watch.TopicPartitions = &new(inspect.LoggedAssignment).Revoking
	var _ **offsetslog.Tasks = &new(inspect.LoggedAssignment).Tasks
	var _ **watch.Elected = &new(inspect.LoggedGeneration).Elected
	var _ *[]offsetslog.Member = &new(inspect.LoggedGeneration).Members
	var _ *[]watch.TopicPartitions = &new(inspect.LoggedMember).Owned
	var _ *[]watch.TopicPartitions = &new(inspect.LoggedMember).Assigned
	var _ **offsetslog.Traits = &new(inspect.LoggedMember).Traits
	var _ *[]watch.TopicPartitions = &new(inspect.LoggedShareState).Initializing
	var _ *[]watch.TopicPartitions = &new(inspect.LoggedShareState).Initialized
	var _ *[]watch.TopicPartitions = &new(inspect.LoggedTasks).Active
	var _ *[]watch.TopicPartitions = &new(inspect.LoggedTasks).Standby
	var _ *[]watch.TopicPartitions = &new(inspect.LoggedTasks).Warmup
	var _ *[]watch.TopicPartitions = &new(inspect.LoggedTasks).Revoking
	var _ **watch.Millis = &new(inspect.PartitionLag).Age
	var _ **watch.Millis = &new(inspect.PartitionLag).DueIn
	var _ **watch.Millis = &new(inspect.PartitionLag).LostIn
	var _ *problem.Code = &new(inspect.Problem).Code
	var _ func(*problem.Problem) string = (*inspect.Problem).Error
	var _ func(*problem.Problem) error = (*inspect.Problem).Unwrap
	var _ func(rate float64) inspect.Option = inspect.Rate
	var _ *member.Order = &new(member.Config).Order
	var _ *int = &new(member.Config).MaxAhead
	var _ *time.Duration = &new(member.Config).StopTimeout
	var _ *bool = &new(member.Config).HandOver
	var _ *[]time.Duration = &new(member.Config).RetryDelays
	var _ *string = &new(member.Config).RetrySuffix
	var _ *string = &new(member.Config).ReplayTopic
	var _ *member.OutOfRangeAction = &new(member.Config).OnOutOfRange
	var _ *[]member.Monitor = &new(member.Config).Monitors
	var _ func(dial func(ctx context.Context, network string, address string) (net.Conn, error)) kgo.Opt = member.Dialer
	var _ *error = &member.ErrDeadLetter
	var _ *error = &member.ErrNotAssigned
	var _ *error = &member.ErrOutOfRange
	var _ *error = &member.ErrPermanent
	var _ *error = &member.ErrRetryTopic
	var _ *member.HandlerCall
	var _ *member.Outcome = &new(member.HandlerCall).Outcome
	var _ *bool = &new(member.HandlerCall).Continued
	var _ *int = &new(member.HandlerCall).Handled
	var _ *int = &new(member.HandlerCall).Left
	var _ *int = &new(member.HandlerCall).Attempt
	var _ *time.Duration = &new(member.HandlerCall).Took
	var _ *error = &new(member.HandlerCall).Err
	var _ func(*member.Member, string, int32) bool = (*member.Member).Pause
	var _ func(*member.Member, context.Context, member.Handler) error = (*member.Member).RunUntil
	var _ func(*member.Member, string, int32, int64) error = (*member.Member).Seek
	var _ *member.Monitor
	var _ *member.Order
	var _ func(record *kgo.Record) (topic string, partition int32, offset int64) = member.Origin
	var _ *member.OutOfRangeAction
	var _ *member.Outcome
	var _ *int = &new(member.PartitionStatus).Ahead
	var _ *bool = &new(member.PartitionStatus).HeldUp
	var _ *bool = &new(member.PartitionStatus).Paused
	var _ *error = &new(member.PartitionStatus).FetchErr
	var _ func(err error) error = member.Permanent
	var _ func(*act.Actor, context.Context, string, func([]inspect.Member)) error = (*act.Actor).AwaitEmpty
	var _ func(*act.Actor, context.Context, string) (inspect.Answer[*act.Removal], error) = (*act.Actor).DeleteGroup
	var _ func(*act.Actor, context.Context, string, ...predict.TopicPartition) (inspect.Answer[*act.Removal], error) = (*act.Actor).DeleteOffsets
	var _ func(*act.Actor, context.Context, inspect.Answer[*act.Reset], bool) (inspect.Answer[*act.Reset], error) = (*act.Actor).PlanAgain
	var _ func(*act.Actor, context.Context, inspect.Answer[*act.Reset]) (inspect.Answer[*act.Reset], error) = (*act.Actor).PlanLive
	var _ func(*act.Actor, context.Context, string, act.Position, ...predict.TopicPartition) (inspect.Answer[*act.Reset], error) = (*act.Actor).PlanReset
	var _ func(*act.Actor, context.Context, act.SavedOffsets) (inspect.Answer[*act.Reset], error) = (*act.Actor).PlanUndo
	var _ func(*act.Actor, context.Context, string) (inspect.Answer[*act.Removal], error) = (*act.Actor).PreviewDeleteGroup
	var _ func(*act.Actor, context.Context, string, ...predict.TopicPartition) (inspect.Answer[*act.Removal], error) = (*act.Actor).PreviewDeleteOffsets
	var _ func(*act.Actor, context.Context, string, ...act.MemberName) (inspect.Answer[*act.Removal], error) = (*act.Actor).PreviewRemoveMembers
	var _ func(*act.Actor, context.Context, string, ...act.MemberName) (inspect.Answer[*act.Removal], error) = (*act.Actor).RemoveMembers
	var _ func(*act.Actor, context.Context, inspect.Answer[*act.Reset], func(act.SavedOffsets) error) (inspect.Answer[*act.Reset], error) = (*act.Actor).Reset
	var _ func(*act.Actor, context.Context, inspect.Answer[*act.Reset], func(act.SavedOffsets) error) (inspect.Answer[*act.Reset], error) = (*act.Actor).ResetLive
	var _ func(*act.Actor, ...string) *act.Actor = (*act.Actor).WithCommands
	var _ *act.Commit
	var _ *int64 = &new(act.Commit).Offset
	var _ *int32 = &new(act.Commit).LeaderEpoch
	var _ *string = &new(act.Commit).Metadata
	var _ func(*act.Commit) string = (*act.Commit).String
	var _ *act.CommittedOffset
	var _ *predict.TopicPartition = &new(act.CommittedOffset).TopicPartition
	var _ *int64 = &new(act.CommittedOffset).Offset
	var _ *bool = &new(act.CommittedOffset).Done
	var _ func(id string) act.MemberName = act.Instance
	var _ func(id string) act.MemberName = act.MemberID
	var _ *act.MemberName
	var _ func(*act.MemberName) string = (*act.MemberName).String
	var _ *act.PartitionReset
	var _ *predict.TopicPartition = &new(act.PartitionReset).TopicPartition
	var _ **act.Commit = &new(act.PartitionReset).From
	var _ **act.Commit = &new(act.PartitionReset).To
	var _ *int64 = &new(act.PartitionReset).Start
	var _ *int64 = &new(act.PartitionReset).End
	var _ **int64 = &new(act.PartitionReset).Again
	var _ **int64 = &new(act.PartitionReset).Skipped
	var _ *bool = &new(act.PartitionReset).Done
	var _ *act.Position
	var _ func(text io.Reader, group string) (map[predict.TopicPartition]int64, error) = act.ReadOffsets
	var _ *act.Removal
	var _ *string = &new(act.Removal).Group
	var _ **string = &new(act.Removal).Type
	var _ **string = &new(act.Removal).State
	var _ *[]act.CommittedOffset = &new(act.Removal).Offsets
	var _ *[]act.RemovedMember = &new(act.Removal).Members
	var _ *bool = &new(act.Removal).Done
	var _ *act.RemovedMember
	var _ *string = &new(act.RemovedMember).ID
	var _ **string = &new(act.RemovedMember).Instance
	var _ *string = &new(act.RemovedMember).ClientID
	var _ *string = &new(act.RemovedMember).Host
	var _ *bool = &new(act.RemovedMember).Done
	var _ *act.Reset
	var _ *string = &new(act.Reset).Group
	var _ *[]act.PartitionReset = &new(act.Reset).Partitions
	var _ *bool = &new(act.Reset).Done
	var _ *act.SavedOffset
	var _ *predict.TopicPartition = &new(act.SavedOffset).TopicPartition
	var _ **act.Commit = &new(act.SavedOffset).Commit
	var _ *act.SavedOffsets
	var _ **string = &new(act.SavedOffsets).ClusterID
	var _ *string = &new(act.SavedOffsets).Group
	var _ *time.Time = &new(act.SavedOffsets).SavedAt
	var _ *[]act.SavedOffset = &new(act.SavedOffsets).Offsets
	var _ func(n int64) act.Position = act.ShiftBy
	var _ func() act.Position = act.ToEnd
	var _ func(group string) act.Position = act.ToGroup
	var _ func(offset int64) act.Position = act.ToOffset
	var _ func(offsets map[predict.TopicPartition]int64) act.Position = act.ToOffsets
	var _ func() act.Position = act.ToStart
	var _ func(at time.Time) act.Position = act.ToTime
	var _ *deadletters.Counts
	var _ *string = &new(deadletters.Counts).Topic
	var _ *int64 = &new(deadletters.Counts).Letters
	var _ *int64 = &new(deadletters.Counts).Ordinary
	var _ *[]deadletters.Kind = &new(deadletters.Counts).Kinds
	var _ *int64 = &new(deadletters.Counts).Others
	var _ *deadletters.Filter
	var _ *string = &new(deadletters.Filter).Error
	var _ *string = &new(deadletters.Filter).Topic
	var _ **int32 = &new(deadletters.Filter).Partition
	var _ **int64 = &new(deadletters.Filter).Offset
	var _ *string = &new(deadletters.Filter).Group
	var _ *time.Time = &new(deadletters.Filter).Since
	var _ *time.Time = &new(deadletters.Filter).Until
	var _ *[]deadletters.Place = &new(deadletters.Filter).At
	var _ *int64 = &new(deadletters.Filter).MinReplays
	var _ func(client *kgo.Client, topic string, options ...deadletters.Option) *deadletters.Topic = deadletters.In
	var _ func(group inspect.Group) bool = deadletters.IsProgress
	var _ *deadletters.Kind
	var _ **string = &new(deadletters.Kind).Topic
	var _ **string = &new(deadletters.Kind).Group
	var _ **string = &new(deadletters.Kind).Error
	var _ *int64 = &new(deadletters.Kind).Letters
	var _ *int64 = &new(deadletters.Kind).Replayed
	var _ **time.Time = &new(deadletters.Kind).First
	var _ **time.Time = &new(deadletters.Kind).Last
	var _ *deadletters.Place = &new(deadletters.Kind).Example
	var _ *deadletters.Letter
	var _ *int32 = &new(deadletters.Letter).Partition
	var _ *int64 = &new(deadletters.Letter).Offset
	var _ **time.Time = &new(deadletters.Letter).Written
	var _ **deadletters.Origin = &new(deadletters.Letter).Origin
	var _ **string = &new(deadletters.Letter).Group
	var _ **int64 = &new(deadletters.Letter).Attempts
	var _ **string = &new(deadletters.Letter).Error
	var _ *int64 = &new(deadletters.Letter).Replays
	var _ **kgo.Record = &new(deadletters.Letter).Record
	var _ func(*deadletters.Letter) []kgo.RecordHeader = (*deadletters.Letter).Headers
	var _ *deadletters.Letters
	var _ *string = &new(deadletters.Letters).Topic
	var _ *[]deadletters.Letter = &new(deadletters.Letters).Letters
	var _ *bool = &new(deadletters.Letters).More
	var _ func(progress func(read int64, all int64)) deadletters.Option = deadletters.OnProgress
	var _ *deadletters.Option
	var _ *deadletters.Origin
	var _ *string = &new(deadletters.Origin).Topic
	var _ **int32 = &new(deadletters.Origin).Partition
	var _ **int64 = &new(deadletters.Origin).Offset
	var _ **time.Time = &new(deadletters.Origin).Time
	var _ *deadletters.Place
	var _ *int32 = &new(deadletters.Place).Partition
	var _ **int64 = &new(deadletters.Place).Offset
	var _ func(r *kgo.Record) deadletters.Letter = deadletters.Read
	var _ *deadletters.Replay
	var _ *string = &new(deadletters.Replay).Topic
	var _ *string = &new(deadletters.Replay).Progress
	var _ *[]deadletters.Route = &new(deadletters.Replay).Routes
	var _ *int64 = &new(deadletters.Replay).Letters
	var _ *int64 = &new(deadletters.Replay).Sent
	var _ *int64 = &new(deadletters.Replay).CameBack
	var _ *bool = &new(deadletters.Replay).Done
	var _ *deadletters.Request
	var _ *deadletters.Filter = &new(deadletters.Request).Filter
	var _ *string = &new(deadletters.Request).ReplayTopic
	var _ *bool = &new(deadletters.Request).ToOrigin
	var _ *string = &new(deadletters.Request).Group
	var _ *int64 = &new(deadletters.Request).MaxReplays
	var _ *deadletters.Route
	var _ **string = &new(deadletters.Route).Group
	var _ *string = &new(deadletters.Route).From
	var _ *string = &new(deadletters.Route).To
	var _ *int64 = &new(deadletters.Route).Letters
	var _ *[]string = &new(deadletters.Route).Others
	var _ *deadletters.Topic
	var _ func(*deadletters.Topic, context.Context, deadletters.Filter) (inspect.Answer[*deadletters.Counts], error) = (*deadletters.Topic).Count
	var _ func(*deadletters.Topic, context.Context, deadletters.Filter, int) (inspect.Answer[*deadletters.Letters], error) = (*deadletters.Topic).Find
	var _ func(*deadletters.Topic, context.Context, deadletters.Request) (inspect.Answer[*deadletters.Replay], error) = (*deadletters.Topic).PlanReplay
	var _ func(*deadletters.Topic, context.Context, inspect.Answer[*deadletters.Replay], float64) (inspect.Answer[*deadletters.Replay], error) = (*deadletters.Topic).Replay
	var _ *webpage.Content
	var _ *explain.Diagnosis = &new(webpage.Content).Diagnosis
	var _ *string = &new(webpage.Content).ClusterID
	var _ *[]string = &new(webpage.Content).Missing
	var _ func(w io.Writer, c webpage.Content) error = webpage.Write
	var _ *metrics.Exporter
	var _ func(*metrics.Exporter) error = (*metrics.Exporter).Healthy
	var _ func(*metrics.Exporter, context.Context) error = (*metrics.Exporter).Run
	var _ func(*metrics.Exporter, http.ResponseWriter, *http.Request) = (*metrics.Exporter).ServeHTTP
	var _ func(*metrics.Exporter) []byte = (*metrics.Exporter).Text
	var _ func(client *kgo.Client, options metrics.Options) *metrics.Exporter = metrics.New
	var _ *metrics.Options
	var _ *[]string = &new(metrics.Options).Groups
	var _ *float64 = &new(metrics.Options).Rate
	var _ *time.Duration = &new(metrics.Options).Every
	var _ *int = &new(metrics.Options).MaxSeries
	var _ *bool = &new(metrics.Options).NoAge
	var _ *time.Duration = &new(metrics.Options).StallAfter
	var _ **slog.Logger = &new(metrics.Options).Logger
	var _ *membertest.Call
	var _ *[]*kgo.Record = &new(membertest.Call).Records
	var _ *int = &new(membertest.Call).Handled
	var _ *error = &new(membertest.Call).Err
	var _ *bool = &new(membertest.Call).Panicked
	var _ *time.Time = &new(membertest.Call).Began
	var _ *time.Duration = &new(membertest.Call).Took
	var _ func(ctx context.Context, handle member.Handler, records ...*kgo.Record) membertest.Call = membertest.Handle
	var _ *membertest.Kafka
	var _ func(*membertest.Kafka) []kgo.Opt = (*membertest.Kafka).Client
	var _ func(*membertest.Kafka, string, string) map[int32]int64 = (*membertest.Kafka).Committed
	var _ func(*membertest.Kafka, string, int) = (*membertest.Kafka).CreateTopic
	var _ func(*membertest.Kafka) *kfake.Cluster = (*membertest.Kafka).Fake
	var _ func(*membertest.Kafka) = (*membertest.Kafka).Hang
	var _ func(*membertest.Kafka, string, ...string) = (*membertest.Kafka).Produce
	var _ func(*membertest.Kafka, ...*kgo.Record) = (*membertest.Kafka).ProduceRecords
	var _ func(*membertest.Kafka, string) []*kgo.Record = (*membertest.Kafka).Records
	var _ func(*membertest.Kafka) = (*membertest.Kafka).Recover
	var _ func(*membertest.Kafka) = (*membertest.Kafka).Refuse
	var _ func(*membertest.Kafka, member.Config, member.Handler) *membertest.Member = (*membertest.Kafka).Start
	var _ *membertest.Member
	var _ **member.Member = &new(membertest.Member).Member
	var _ func(*membertest.Member) []membertest.Call = (*membertest.Member).Calls
	var _ func(*membertest.Member) *kgo.Client = (*membertest.Member).Client
	var _ func(*membertest.Member, context.Context) error = (*membertest.Member).Close
	var _ func(*membertest.Member) []member.Event = (*membertest.Member).Events
	var _ func(*membertest.Member) []*kgo.Record = (*membertest.Member).Handled
	var _ func(*membertest.Member) member.Health = (*membertest.Member).Health
	var _ func(*membertest.Member) bool = (*membertest.Member).Leading
	var _ func(*membertest.Member, context.Context) error = (*membertest.Member).Leave
	var _ func(*membertest.Member) []member.PartitionStatus = (*membertest.Member).Partitions
	var _ func(*membertest.Member, string, int32) bool = (*membertest.Member).Pause
	var _ func(*membertest.Member, string) = (*membertest.Member).Replan
	var _ func(*membertest.Member, string, int32) bool = (*membertest.Member).Resume
	var _ func(*membertest.Member, context.Context, member.Handler) error = (*membertest.Member).Run
	var _ func(*membertest.Member, context.Context, member.Handler) error = (*membertest.Member).RunUntil
	var _ func(*membertest.Member, string, int32, int64) error = (*membertest.Member).Seek
	var _ func(*membertest.Member, bool) = (*membertest.Member).SetAnnounce
	var _ func(*membertest.Member, member.Traits) error = (*membertest.Member).SetTraits
	var _ func(*membertest.Member) member.State = (*membertest.Member).State
	var _ func(*membertest.Member) error = (*membertest.Member).Stop
	var _ func(*membertest.Member) error = (*membertest.Member).Wait
	var _ func(*membertest.Member) = (*membertest.Member).WaitCommitted
	var _ func(t *testing.T, f func(t *testing.T, kafka *membertest.Kafka)) = membertest.Test
	same[time.Duration](t, "watch.DefaultStallAfter", watch.DefaultStallAfter, 60000000000)
	same[explain.EventKind](t, "explain.ClientDropped", explain.ClientDropped, "dropped")
	same[explain.EventKind](t, "explain.ClientJoined", explain.ClientJoined, "joined")
	same[explain.EventKind](t, "explain.ClientLeft", explain.ClientLeft, "left")
	same[explain.EventKind](t, "explain.ClientRefused", explain.ClientRefused, "refused")
	same[explain.EventKind](t, "explain.ClientRestarted", explain.ClientRestarted, "restarted")
	same[explain.EventKind](t, "explain.ClientSilent", explain.ClientSilent, "silent")
	same[explain.EventKind](t, "explain.ClientSlow", explain.ClientSlow, "slow")
	same[explain.EventKind](t, "explain.ClientWent", explain.ClientWent, "went")
	same[problem.Code](t, "problem.Canceled", problem.Canceled, "CANCELED")
	same(t, "problem.Cluster", problem.Cluster, "cluster")
	same[problem.Code](t, "problem.CommittedBeforeStart", problem.CommittedBeforeStart, "COMMITTED_BEFORE_START")
	same[problem.Code](t, "problem.CommittedBeyondEnd", problem.CommittedBeyondEnd, "COMMITTED_BEYOND_END")
	same[problem.Code](t, "problem.CoordinatorMismatch", problem.CoordinatorMismatch, "COORDINATOR_MISMATCH")
	same[problem.Code](t, "problem.ElectionUnclear", problem.ElectionUnclear, "ELECTION_UNCLEAR")
	same[problem.Code](t, "problem.EventsSkipped", problem.EventsSkipped, "EVENTS_SKIPPED")
	same[problem.Code](t, "problem.GroupNotFound", problem.GroupNotFound, "GROUP_NOT_FOUND")
	same[problem.Code](t, "problem.InvalidName", problem.InvalidName, "INVALID_NAME")
	same[problem.Code](t, "problem.LogTruncated", problem.LogTruncated, "LOG_TRUNCATED")
	same[problem.Code](t, "problem.MemberUnreadable", problem.MemberUnreadable, "MEMBER_UNREADABLE")
	same[problem.Code](t, "problem.Migrating", problem.Migrating, "MIGRATING_TO_KRAFT")
	same[problem.Code](t, "problem.NoEffect", problem.NoEffect, "NO_EFFECT")
	same[problem.Code](t, "problem.NoLeader", problem.NoLeader, "LEADER_NOT_AVAILABLE")
	same[problem.Code](t, "problem.NodeNotFound", problem.NodeNotFound, "NODE_NOT_FOUND")
	same[problem.Code](t, "problem.NotAuthorized", problem.NotAuthorized, "NOT_AUTHORIZED")
	same[problem.Code](t, "problem.OffsetsTopicAbsent", problem.OffsetsTopicAbsent, "OFFSETS_TOPIC_ABSENT")
	same[problem.Code](t, "problem.OffsetsTopicConcealed", problem.OffsetsTopicConcealed, "OFFSETS_TOPIC_CONCEALED")
	same[problem.Code](t, "problem.Reassigning", problem.Reassigning, "REASSIGNING")
	same[problem.Code](t, "problem.Rebalancing", problem.Rebalancing, "GROUP_REBALANCING")
	same[problem.Code](t, "problem.RecordNotFound", problem.RecordNotFound, "GROUP_RECORD_NOT_FOUND")
	same[problem.Code](t, "problem.RecordStale", problem.RecordStale, "GROUP_RECORD_STALE")
	same[problem.Code](t, "problem.RecordUnreadable", problem.RecordUnreadable, "GROUP_RECORD_UNREADABLE")
	same[problem.Code](t, "problem.RequestFailed", problem.RequestFailed, "REQUEST_FAILED")
	same[problem.Code](t, "problem.StateTopicAbsent", problem.StateTopicAbsent, "STATE_TOPIC_ABSENT")
	same[problem.Code](t, "problem.SubscribedByPattern", problem.SubscribedByPattern, "SUBSCRIBED_BY_PATTERN")
	same[problem.Code](t, "problem.Timeout", problem.Timeout, "TIMEOUT")
	same[problem.Code](t, "problem.TopicNotFound", problem.TopicNotFound, "TOPIC_NOT_FOUND")
	same[problem.Code](t, "problem.Unreachable", problem.Unreachable, "BROKER_UNREACHABLE")
	same[problem.Code](t, "problem.Unsupported", problem.Unsupported, "UNSUPPORTED")
	same[offsetslog.Kind](t, "offsetslog.KindCommit", offsetslog.KindCommit, "commit")
	same[offsetslog.Kind](t, "offsetslog.KindCurrent", offsetslog.KindCurrent, "current")
	same[offsetslog.Kind](t, "offsetslog.KindEpoch", offsetslog.KindEpoch, "epoch")
	same[offsetslog.Kind](t, "offsetslog.KindGeneration", offsetslog.KindGeneration, "generation")
	same[offsetslog.Kind](t, "offsetslog.KindMember", offsetslog.KindMember, "member")
	same[offsetslog.Kind](t, "offsetslog.KindPattern", offsetslog.KindPattern, "pattern")
	same[offsetslog.Kind](t, "offsetslog.KindShareState", offsetslog.KindShareState, "shareState")
	same[offsetslog.Kind](t, "offsetslog.KindTarget", offsetslog.KindTarget, "target")
	same[offsetslog.Kind](t, "offsetslog.KindTargetEpoch", offsetslog.KindTargetEpoch, "targetEpoch")
	same[offsetslog.Kind](t, "offsetslog.KindTopics", offsetslog.KindTopics, "topics")
	same[offsetslog.Kind](t, "offsetslog.KindTopology", offsetslog.KindTopology, "topology")
	same[offsetslog.Kind](t, "offsetslog.KindTransactionEnd", offsetslog.KindTransactionEnd, "transactionEnd")
	same(t, "offsetslog.ProtocolConnect", offsetslog.ProtocolConnect, "connect")
	same(t, "offsetslog.ProtocolConsumer", offsetslog.ProtocolConsumer, "consumer")
	same(t, "offsetslog.RecordConsumerCurrent", offsetslog.RecordConsumerCurrent, 8)
	same(t, "offsetslog.TransactionAborted", offsetslog.TransactionAborted, "aborted")
	same(t, "offsetslog.TransactionCommitted", offsetslog.TransactionCommitted, "committed")
	same[problem.Code](t, "inspect.CodeCanceled", inspect.CodeCanceled, "CANCELED")
	same[problem.Code](t, "inspect.CodeCommittedBeforeStart", inspect.CodeCommittedBeforeStart, "COMMITTED_BEFORE_START")
	same[problem.Code](t, "inspect.CodeCommittedBeyondEnd", inspect.CodeCommittedBeyondEnd, "COMMITTED_BEYOND_END")
	same[problem.Code](t, "inspect.CodeCoordinatorMismatch", inspect.CodeCoordinatorMismatch, "COORDINATOR_MISMATCH")
	same[problem.Code](t, "inspect.CodeElectionUnclear", inspect.CodeElectionUnclear, "ELECTION_UNCLEAR")
	same[problem.Code](t, "inspect.CodeEventsSkipped", inspect.CodeEventsSkipped, "EVENTS_SKIPPED")
	same[problem.Code](t, "inspect.CodeGroupNotFound", inspect.CodeGroupNotFound, "GROUP_NOT_FOUND")
	same[problem.Code](t, "inspect.CodeInvalidName", inspect.CodeInvalidName, "INVALID_NAME")
	same[problem.Code](t, "inspect.CodeLogTruncated", inspect.CodeLogTruncated, "LOG_TRUNCATED")
	same[problem.Code](t, "inspect.CodeMemberUnreadable", inspect.CodeMemberUnreadable, "MEMBER_UNREADABLE")
	same[problem.Code](t, "inspect.CodeMigrating", inspect.CodeMigrating, "MIGRATING_TO_KRAFT")
	same[problem.Code](t, "inspect.CodeNoEffect", inspect.CodeNoEffect, "NO_EFFECT")
	same[problem.Code](t, "inspect.CodeNoLeader", inspect.CodeNoLeader, "LEADER_NOT_AVAILABLE")
	same[problem.Code](t, "inspect.CodeNodeNotFound", inspect.CodeNodeNotFound, "NODE_NOT_FOUND")
	same[problem.Code](t, "inspect.CodeNotAuthorized", inspect.CodeNotAuthorized, "NOT_AUTHORIZED")
	same[problem.Code](t, "inspect.CodeOffsetsTopicAbsent", inspect.CodeOffsetsTopicAbsent, "OFFSETS_TOPIC_ABSENT")
	same[problem.Code](t, "inspect.CodeOffsetsTopicConcealed", inspect.CodeOffsetsTopicConcealed, "OFFSETS_TOPIC_CONCEALED")
	same[problem.Code](t, "inspect.CodeReassigning", inspect.CodeReassigning, "REASSIGNING")
	same[problem.Code](t, "inspect.CodeRebalancing", inspect.CodeRebalancing, "GROUP_REBALANCING")
	same[problem.Code](t, "inspect.CodeRecordNotFound", inspect.CodeRecordNotFound, "GROUP_RECORD_NOT_FOUND")
	same[problem.Code](t, "inspect.CodeRecordStale", inspect.CodeRecordStale, "GROUP_RECORD_STALE")
	same[problem.Code](t, "inspect.CodeRecordUnreadable", inspect.CodeRecordUnreadable, "GROUP_RECORD_UNREADABLE")
	same[problem.Code](t, "inspect.CodeRequestFailed", inspect.CodeRequestFailed, "REQUEST_FAILED")
	same[problem.Code](t, "inspect.CodeStateTopicAbsent", inspect.CodeStateTopicAbsent, "STATE_TOPIC_ABSENT")
	same[problem.Code](t, "inspect.CodeSubscribedByPattern", inspect.CodeSubscribedByPattern, "SUBSCRIBED_BY_PATTERN")
	same[problem.Code](t, "inspect.CodeTimeout", inspect.CodeTimeout, "TIMEOUT")
	same[problem.Code](t, "inspect.CodeTopicNotFound", inspect.CodeTopicNotFound, "TOPIC_NOT_FOUND")
	same[problem.Code](t, "inspect.CodeUnreachable", inspect.CodeUnreachable, "BROKER_UNREACHABLE")
	same[problem.Code](t, "inspect.CodeUnsupported", inspect.CodeUnsupported, "UNSUPPORTED")
	same[offsetslog.Kind](t, "inspect.LogCommit", inspect.LogCommit, "commit")
	same[offsetslog.Kind](t, "inspect.LogCurrent", inspect.LogCurrent, "current")
	same[offsetslog.Kind](t, "inspect.LogEpoch", inspect.LogEpoch, "epoch")
	same[offsetslog.Kind](t, "inspect.LogGeneration", inspect.LogGeneration, "generation")
	same[offsetslog.Kind](t, "inspect.LogMember", inspect.LogMember, "member")
	same[offsetslog.Kind](t, "inspect.LogPattern", inspect.LogPattern, "pattern")
	same[offsetslog.Kind](t, "inspect.LogShareState", inspect.LogShareState, "shareState")
	same[offsetslog.Kind](t, "inspect.LogTarget", inspect.LogTarget, "target")
	same[offsetslog.Kind](t, "inspect.LogTargetEpoch", inspect.LogTargetEpoch, "targetEpoch")
	same[offsetslog.Kind](t, "inspect.LogTopics", inspect.LogTopics, "topics")
	same[offsetslog.Kind](t, "inspect.LogTopology", inspect.LogTopology, "topology")
	same[offsetslog.Kind](t, "inspect.LogTransactionEnd", inspect.LogTransactionEnd, "transactionEnd")
	same[member.Order](t, "member.ByKey", member.ByKey, 1)
	same[member.Order](t, "member.ByPartition", member.ByPartition, 0)
	same[member.CauseKind](t, "member.CausePaused", member.CausePaused, "paused")
	same[member.CauseKind](t, "member.CauseResumed", member.CauseResumed, "resumed")
	same(t, "member.DeadLetterAttemptsHeader", member.DeadLetterAttemptsHeader, "groupkit.dead-letter.attempts")
	same(t, "member.DeadLetterGroupHeader", member.DeadLetterGroupHeader, "groupkit.dead-letter.group")
	same(t, "member.DeadLetterTimeHeader", member.DeadLetterTimeHeader, "groupkit.dead-letter.time")
	same[member.EventKind](t, "member.EventDeadLetterTopic", member.EventDeadLetterTopic, "dead-letter-topic")
	same[member.EventKind](t, "member.EventHeldUp", member.EventHeldUp, "held-up")
	same[member.EventKind](t, "member.EventOutOfRange", member.EventOutOfRange, "out-of-range")
	same[member.EventKind](t, "member.EventProduceFailed", member.EventProduceFailed, "produce-failed")
	same[member.EventKind](t, "member.EventRetryLater", member.EventRetryLater, "retry-later")
	same[member.EventKind](t, "member.EventRetryTopic", member.EventRetryTopic, "retry-topic")
	same[member.OutOfRangeAction](t, "member.OutOfRangeReset", member.OutOfRangeReset, 0)
	same[member.OutOfRangeAction](t, "member.OutOfRangeStop", member.OutOfRangeStop, 1)
	same[member.Outcome](t, "member.OutcomeDeadLettered", member.OutcomeDeadLettered, "dead-lettered")
	same[member.Outcome](t, "member.OutcomeHandled", member.OutcomeHandled, "handled")
	same[member.Outcome](t, "member.OutcomeInterrupted", member.OutcomeInterrupted, "interrupted")
	same[member.Outcome](t, "member.OutcomeRetried", member.OutcomeRetried, "retried")
	same[member.Outcome](t, "member.OutcomeSkipped", member.OutcomeSkipped, "skipped")
	same[member.Outcome](t, "member.OutcomeStopped", member.OutcomeStopped, "stopped")
	same[inspect.Code](t, "act.CodeCannotPause", act.CodeCannotPause, "CANNOT_PAUSE")
	same[inspect.Code](t, "act.CodeGroupNotEmpty", act.CodeGroupNotEmpty, "NON_EMPTY_GROUP")
	same[inspect.Code](t, "act.CodeKeepsState", act.CodeKeepsState, "KEEPS_STATE")
	same[inspect.Code](t, "act.CodeMemberNotFound", act.CodeMemberNotFound, "MEMBER_NOT_FOUND")
	same[inspect.Code](t, "act.CodeNotCommitted", act.CodeNotCommitted, "NOTHING_COMMITTED")
	same[inspect.Code](t, "act.CodeNotReset", act.CodeNotReset, "NOT_RESET")
	same[inspect.Code](t, "act.CodeNotSaved", act.CodeNotSaved, "NOT_SAVED")
	same[inspect.Code](t, "act.CodeOffsetsMoved", act.CodeOffsetsMoved, "OFFSETS_MOVED")
	same[inspect.Code](t, "act.CodeOtherCluster", act.CodeOtherCluster, "OTHER_CLUSTER")
	same[inspect.Code](t, "act.CodeOutOfRange", act.CodeOutOfRange, "OFFSET_OUT_OF_RANGE")
	same[inspect.Code](t, "act.CodeRewindsCopies", act.CodeRewindsCopies, "REWINDS_COPIES")
	same[inspect.Code](t, "act.CodeSubscribed", act.CodeSubscribed, "GROUP_SUBSCRIBED_TO_TOPIC")
	same[inspect.Code](t, "deadletters.CodeCameBack", deadletters.CodeCameBack, "CAME_BACK")
	same[inspect.Code](t, "deadletters.CodeGroupUnknown", deadletters.CodeGroupUnknown, "GROUP_UNKNOWN")
	same[inspect.Code](t, "deadletters.CodeManyKinds", deadletters.CodeManyKinds, "MANY_KINDS")
	same[inspect.Code](t, "deadletters.CodeNotRead", deadletters.CodeNotRead, "NOT_READ")
	same[inspect.Code](t, "deadletters.CodeNotSent", deadletters.CodeNotSent, "NOT_SENT")
	same[inspect.Code](t, "deadletters.CodeOriginUnknown", deadletters.CodeOriginUnknown, "ORIGIN_UNKNOWN")
	same[inspect.Code](t, "deadletters.CodeOtherReaders", deadletters.CodeOtherReaders, "OTHER_READERS")
	same[inspect.Code](t, "deadletters.CodeSentBefore", deadletters.CodeSentBefore, "SENT_BEFORE")
	same(t, "deadletters.DefaultReplays", deadletters.DefaultReplays, 3)
	same(t, "metrics.ContentType", metrics.ContentType, "text/plain; version=0.0.4; charset=utf-8")
	tagged(t, *new(watch.LagChange), "Age", "json:\"ageMs\"")
	tagged(t, *new(watch.LagChange), "LostIn", "json:\"lostInMs\"")
	tagged(t, *new(explain.Diagnosis), "Timeline", "json:\"-\"")
	tagged(t, *new(problem.Problem), "Code", "json:\"code\"")
	tagged(t, *new(problem.Problem), "Target", "json:\"target\"")
	tagged(t, *new(problem.Problem), "Message", "json:\"message\"")
	tagged(t, *new(problem.Problem), "Cause", "json:\"-\"")
	tagged(t, *new(offsetslog.Assignment), "Epoch", "json:\"epoch\"")
	tagged(t, *new(offsetslog.Assignment), "PreviousEpoch", "json:\"previousEpoch\"")
	tagged(t, *new(offsetslog.Assignment), "State", "json:\"state\"")
	tagged(t, *new(offsetslog.Assignment), "Assigned", "json:\"assigned\"")
	tagged(t, *new(offsetslog.Assignment), "Revoking", "json:\"revoking\"")
	tagged(t, *new(offsetslog.Assignment), "Tasks", "json:\"tasks,omitempty\"")
	tagged(t, *new(offsetslog.Candidacy), "Candidate", "json:\"candidate\"")
	tagged(t, *new(offsetslog.Candidacy), "Priority", "json:\"priority\"")
	tagged(t, *new(offsetslog.Candidacy), "TakesOver", "json:\"takesOver\"")
	tagged(t, *new(offsetslog.Candidacy), "Payload", "json:\"payload\"")
	tagged(t, *new(offsetslog.Candidacy), "PayloadText", "json:\"payloadText\"")
	tagged(t, *new(offsetslog.Commit), "Topic", "json:\"topic\"")
	tagged(t, *new(offsetslog.Commit), "Partition", "json:\"partition\"")
	tagged(t, *new(offsetslog.Commit), "Offset", "json:\"offset\"")
	tagged(t, *new(offsetslog.Commit), "LeaderEpoch", "json:\"leaderEpoch\"")
	tagged(t, *new(offsetslog.Commit), "Metadata", "json:\"metadata\"")
	tagged(t, *new(offsetslog.Commit), "CommittedAt", "json:\"committedAt\"")
	tagged(t, *new(offsetslog.Entry), "Offset", "json:\"offset\"")
	tagged(t, *new(offsetslog.Entry), "Timestamp", "json:\"timestamp\"")
	tagged(t, *new(offsetslog.Entry), "Kind", "json:\"kind\"")
	tagged(t, *new(offsetslog.Entry), "Type", "json:\"type\"")
	tagged(t, *new(offsetslog.Entry), "Deleted", "json:\"deleted\"")
	tagged(t, *new(offsetslog.Entry), "Member", "json:\"member\"")
	tagged(t, *new(offsetslog.Entry), "Unreadable", "json:\"unreadable\"")
	tagged(t, *new(offsetslog.Entry), "Generation", "json:\"generation,omitempty\"")
	tagged(t, *new(offsetslog.Entry), "Commit", "json:\"commit,omitempty\"")
	tagged(t, *new(offsetslog.Entry), "Transaction", "json:\"transaction,omitempty\"")
	tagged(t, *new(offsetslog.Entry), "Epoch", "json:\"epoch,omitempty\"")
	tagged(t, *new(offsetslog.Entry), "Details", "json:\"details,omitempty\"")
	tagged(t, *new(offsetslog.Entry), "Assignment", "json:\"assignment,omitempty\"")
	tagged(t, *new(offsetslog.Entry), "Topics", "json:\"topics,omitempty\"")
	tagged(t, *new(offsetslog.Entry), "ShareState", "json:\"shareState,omitempty\"")
	tagged(t, *new(offsetslog.Generation), "Generation", "json:\"generation\"")
	tagged(t, *new(offsetslog.Generation), "ProtocolType", "json:\"protocolType\"")
	tagged(t, *new(offsetslog.Generation), "Assignor", "json:\"assignor\"")
	tagged(t, *new(offsetslog.Generation), "Leader", "json:\"leader\"")
	tagged(t, *new(offsetslog.Generation), "Elected", "json:\"elected,omitempty\"")
	tagged(t, *new(offsetslog.Generation), "Since", "json:\"since\"")
	tagged(t, *new(offsetslog.Generation), "Members", "json:\"members\"")
	tagged(t, *new(offsetslog.Generation), "Joined", "json:\"joined\"")
	tagged(t, *new(offsetslog.Generation), "Left", "json:\"left\"")
	tagged(t, *new(offsetslog.Member), "ID", "json:\"id\"")
	tagged(t, *new(offsetslog.Member), "Instance", "json:\"instance\"")
	tagged(t, *new(offsetslog.Member), "Rack", "json:\"rack\"")
	tagged(t, *new(offsetslog.Member), "ClientID", "json:\"clientId\"")
	tagged(t, *new(offsetslog.Member), "Host", "json:\"host\"")
	tagged(t, *new(offsetslog.Member), "SessionTimeout", "json:\"sessionTimeout\"")
	tagged(t, *new(offsetslog.Member), "RebalanceTimeout", "json:\"rebalanceTimeout\"")
	tagged(t, *new(offsetslog.Member), "Topics", "json:\"topics\"")
	tagged(t, *new(offsetslog.Member), "Pattern", "json:\"pattern\"")
	tagged(t, *new(offsetslog.Member), "Owned", "json:\"owned\"")
	tagged(t, *new(offsetslog.Member), "Assigned", "json:\"assigned\"")
	tagged(t, *new(offsetslog.Member), "Assignor", "json:\"assignor\"")
	tagged(t, *new(offsetslog.Member), "Classic", "json:\"classic\"")
	tagged(t, *new(offsetslog.Member), "Traits", "json:\"traits\"")
	tagged(t, *new(offsetslog.Member), "ProcessID", "json:\"processId,omitempty\"")
	tagged(t, *new(offsetslog.Member), "Tags", "json:\"tags,omitempty\"")
	tagged(t, *new(offsetslog.ShareState), "Initializing", "json:\"initializing\"")
	tagged(t, *new(offsetslog.ShareState), "Initialized", "json:\"initialized\"")
	tagged(t, *new(offsetslog.ShareState), "Deleting", "json:\"deleting\"")
	tagged(t, *new(offsetslog.Tasks), "Active", "json:\"active\"")
	tagged(t, *new(offsetslog.Tasks), "Standby", "json:\"standby\"")
	tagged(t, *new(offsetslog.Tasks), "Warmup", "json:\"warmup\"")
	tagged(t, *new(offsetslog.Tasks), "Revoking", "json:\"revoking\"")
	tagged(t, *new(offsetslog.Topics), "Pattern", "json:\"pattern\"")
	tagged(t, *new(offsetslog.Topics), "Topics", "json:\"topics\"")
	tagged(t, *new(offsetslog.Traits), "Capacity", "json:\"capacity\"")
	tagged(t, *new(offsetslog.Traits), "MaxPartitions", "json:\"maxPartitions,omitempty\"")
	tagged(t, *new(offsetslog.Traits), "MaxWeight", "json:\"maxWeight,omitempty\"")
	tagged(t, *new(offsetslog.Traits), "Labels", "json:\"labels\"")
	tagged(t, *new(offsetslog.Traits), "Draining", "json:\"draining\"")
	tagged(t, *new(offsetslog.Transaction), "ProducerID", "json:\"producerId\"")
	tagged(t, *new(offsetslog.Transaction), "ProducerEpoch", "json:\"producerEpoch\"")
	tagged(t, *new(offsetslog.Transaction), "Outcome", "json:\"outcome\"")
	tagged(t, *new(inspect.GroupLag), "Age", "json:\"ageMs\"")
	tagged(t, *new(inspect.GroupLag), "LostIn", "json:\"lostInMs\"")
	tagged(t, *new(inspect.PartitionLag), "Age", "json:\"ageMs\"")
	tagged(t, *new(inspect.PartitionLag), "DueIn", "json:\"dueInMs\"")
	tagged(t, *new(inspect.PartitionLag), "LostIn", "json:\"lostInMs\"")
	tagged(t, *new(act.Commit), "Offset", "json:\"offset\"")
	tagged(t, *new(act.Commit), "LeaderEpoch", "json:\"leaderEpoch\"")
	tagged(t, *new(act.Commit), "Metadata", "json:\"metadata\"")
	tagged(t, *new(act.CommittedOffset), "Offset", "json:\"offset\"")
	tagged(t, *new(act.CommittedOffset), "Done", "json:\"done\"")
	tagged(t, *new(act.PartitionReset), "From", "json:\"from\"")
	tagged(t, *new(act.PartitionReset), "To", "json:\"to\"")
	tagged(t, *new(act.PartitionReset), "Start", "json:\"start\"")
	tagged(t, *new(act.PartitionReset), "End", "json:\"end\"")
	tagged(t, *new(act.PartitionReset), "Again", "json:\"again\"")
	tagged(t, *new(act.PartitionReset), "Skipped", "json:\"skipped\"")
	tagged(t, *new(act.PartitionReset), "Done", "json:\"done\"")
	tagged(t, *new(act.Removal), "Group", "json:\"group\"")
	tagged(t, *new(act.Removal), "Type", "json:\"type\"")
	tagged(t, *new(act.Removal), "State", "json:\"state\"")
	tagged(t, *new(act.Removal), "Offsets", "json:\"offsets\"")
	tagged(t, *new(act.Removal), "Members", "json:\"members\"")
	tagged(t, *new(act.Removal), "Done", "json:\"done\"")
	tagged(t, *new(act.RemovedMember), "ID", "json:\"id\"")
	tagged(t, *new(act.RemovedMember), "Instance", "json:\"instance\"")
	tagged(t, *new(act.RemovedMember), "ClientID", "json:\"clientId\"")
	tagged(t, *new(act.RemovedMember), "Host", "json:\"host\"")
	tagged(t, *new(act.RemovedMember), "Done", "json:\"done\"")
	tagged(t, *new(act.Reset), "Group", "json:\"group\"")
	tagged(t, *new(act.Reset), "Partitions", "json:\"partitions\"")
	tagged(t, *new(act.Reset), "Done", "json:\"done\"")
	tagged(t, *new(act.SavedOffset), "Commit", "json:\"commit\"")
	tagged(t, *new(act.SavedOffsets), "ClusterID", "json:\"clusterId\"")
	tagged(t, *new(act.SavedOffsets), "Group", "json:\"group\"")
	tagged(t, *new(act.SavedOffsets), "SavedAt", "json:\"savedAt\"")
	tagged(t, *new(act.SavedOffsets), "Offsets", "json:\"offsets\"")
	tagged(t, *new(deadletters.Counts), "Topic", "json:\"topic\"")
	tagged(t, *new(deadletters.Counts), "Letters", "json:\"letters\"")
	tagged(t, *new(deadletters.Counts), "Ordinary", "json:\"ordinary\"")
	tagged(t, *new(deadletters.Counts), "Kinds", "json:\"kinds\"")
	tagged(t, *new(deadletters.Counts), "Others", "json:\"others\"")
	tagged(t, *new(deadletters.Filter), "Error", "json:\"error,omitempty\"")
	tagged(t, *new(deadletters.Filter), "Topic", "json:\"topic,omitempty\"")
	tagged(t, *new(deadletters.Filter), "Partition", "json:\"partition,omitempty\"")
	tagged(t, *new(deadletters.Filter), "Offset", "json:\"offset,omitempty\"")
	tagged(t, *new(deadletters.Filter), "Group", "json:\"group,omitempty\"")
	tagged(t, *new(deadletters.Filter), "Since", "json:\"since,omitzero\"")
	tagged(t, *new(deadletters.Filter), "Until", "json:\"until,omitzero\"")
	tagged(t, *new(deadletters.Filter), "At", "json:\"at,omitempty\"")
	tagged(t, *new(deadletters.Filter), "MinReplays", "json:\"minReplays,omitempty\"")
	tagged(t, *new(deadletters.Kind), "Topic", "json:\"topic\"")
	tagged(t, *new(deadletters.Kind), "Group", "json:\"group\"")
	tagged(t, *new(deadletters.Kind), "Error", "json:\"error\"")
	tagged(t, *new(deadletters.Kind), "Letters", "json:\"letters\"")
	tagged(t, *new(deadletters.Kind), "Replayed", "json:\"replayed\"")
	tagged(t, *new(deadletters.Kind), "First", "json:\"first\"")
	tagged(t, *new(deadletters.Kind), "Last", "json:\"last\"")
	tagged(t, *new(deadletters.Kind), "Example", "json:\"example\"")
	tagged(t, *new(deadletters.Letter), "Partition", "json:\"partition\"")
	tagged(t, *new(deadletters.Letter), "Offset", "json:\"offset\"")
	tagged(t, *new(deadletters.Letter), "Written", "json:\"written\"")
	tagged(t, *new(deadletters.Letter), "Origin", "json:\"origin\"")
	tagged(t, *new(deadletters.Letter), "Group", "json:\"group\"")
	tagged(t, *new(deadletters.Letter), "Attempts", "json:\"attempts\"")
	tagged(t, *new(deadletters.Letter), "Error", "json:\"error\"")
	tagged(t, *new(deadletters.Letter), "Replays", "json:\"replays\"")
	tagged(t, *new(deadletters.Letter), "Record", "json:\"-\"")
	tagged(t, *new(deadletters.Letters), "Topic", "json:\"topic\"")
	tagged(t, *new(deadletters.Letters), "Letters", "json:\"letters\"")
	tagged(t, *new(deadletters.Letters), "More", "json:\"more\"")
	tagged(t, *new(deadletters.Origin), "Topic", "json:\"topic\"")
	tagged(t, *new(deadletters.Origin), "Partition", "json:\"partition\"")
	tagged(t, *new(deadletters.Origin), "Offset", "json:\"offset\"")
	tagged(t, *new(deadletters.Origin), "Time", "json:\"time\"")
	tagged(t, *new(deadletters.Place), "Partition", "json:\"partition\"")
	tagged(t, *new(deadletters.Place), "Offset", "json:\"offset,omitempty\"")
	tagged(t, *new(deadletters.Replay), "Topic", "json:\"topic\"")
	tagged(t, *new(deadletters.Replay), "Progress", "json:\"progress\"")
	tagged(t, *new(deadletters.Replay), "Routes", "json:\"routes\"")
	tagged(t, *new(deadletters.Replay), "Letters", "json:\"letters\"")
	tagged(t, *new(deadletters.Replay), "Sent", "json:\"sent\"")
	tagged(t, *new(deadletters.Replay), "CameBack", "json:\"cameBack\"")
	tagged(t, *new(deadletters.Replay), "Done", "json:\"done\"")
	tagged(t, *new(deadletters.Request), "Filter", "json:\"filter\"")
	tagged(t, *new(deadletters.Request), "ReplayTopic", "json:\"replayTopic,omitempty\"")
	tagged(t, *new(deadletters.Request), "ToOrigin", "json:\"toOrigin,omitempty\"")
	tagged(t, *new(deadletters.Request), "Group", "json:\"group,omitempty\"")
	tagged(t, *new(deadletters.Request), "MaxReplays", "json:\"-\"")
	tagged(t, *new(deadletters.Route), "Group", "json:\"group\"")
	tagged(t, *new(deadletters.Route), "From", "json:\"from\"")
	tagged(t, *new(deadletters.Route), "To", "json:\"to\"")
	tagged(t, *new(deadletters.Route), "Letters", "json:\"letters\"")
	tagged(t, *new(deadletters.Route), "Others", "json:\"others\"")
}

func TestAPIOf_b3276e33(t *testing.T) {
	var _ func(a assign.Assignor) bool = assign.IsPartial
	var _ *[]byte = &new(assign.Member).Data
	var _ func(a assign.Assignor) assign.Assignor = assign.Partial
	var _ *map[string][]byte = &new(assign.Plan).Data
	var _ *bool = &new(assign.Plan).Partial
	var _ *bool = &new(predict.Cluster).StrictMinISR
	var _ *bool = &new(watch.LagChange).Abandoned
	var _ **watch.Transaction = &new(watch.LagChange).Transaction
	var _ *[]watch.WarmUp = &new(watch.Member).WarmUps
	var _ *int32 = &new(watch.Member).LoadRebalances
	var _ *bool = &new(watch.Member).Resetting
	var _ *int64 = &new(watch.Offset).From
	var _ *bool = &new(watch.Offset).CaughtUp
	var _ **watch.Transaction = &new(watch.Offset).Transaction
	var _ *watch.Transaction
	var _ *int64 = &new(watch.Transaction).Offset
	var _ **int64 = &new(watch.Transaction).ProducerID
	var _ **string = &new(watch.Transaction).ID
	var _ **watch.Millis = &new(watch.Transaction).OpenFor
	var _ **watch.Millis = &new(watch.Transaction).AbortsIn
	var _ func(*watch.Transaction) string = (*watch.Transaction).String
	var _ *watch.WarmUp
	var _ *[]watch.TopicPartitions = &new(watch.WarmUp).Partitions
	var _ **time.Time = &new(watch.WarmUp).Since
	var _ *bool = &new(watch.WarmUp).Ready
	var _ *int = &new(explain.Account).AutoBalance
	var _ *explain.Backlog
	var _ *string = &new(explain.Backlog).Topic
	var _ *int32 = &new(explain.Backlog).Partition
	var _ **watch.MemberRef = &new(explain.Backlog).Owner
	var _ **int64 = &new(explain.Backlog).Committed
	var _ **int64 = &new(explain.Backlog).Record
	var _ *int64 = &new(explain.Backlog).Lag
	var _ *time.Duration = &new(explain.Backlog).Waited
	var _ *bool = &new(explain.Backlog).Unconfirmed
	var _ *bool = &new(explain.Backlog).Stalled
	var _ **watch.Transaction = &new(explain.Backlog).Transaction
	var _ *time.Duration = &new(explain.Limits).StallAfter
	var _ **explain.Backlog = &new(explain.Observation).Backlog
	var _ *error = &problem.ErrControllerListener
	var _ *[]watch.WarmUp = &new(offsetslog.ClassicMember).WarmUps
	var _ *int32 = &new(offsetslog.ClassicMember).LoadRebalances
	var _ *bool = &new(offsetslog.ClassicMember).Resetting
	var _ *[]watch.WarmUp = &new(offsetslog.Member).WarmUps
	var _ *int32 = &new(offsetslog.Member).LoadRebalances
	var _ *bool = &new(offsetslog.Member).Resetting
	var _ func() inspect.Option = inspect.CheckLiveness
	var _ **int32 = &new(inspect.Coordinator).Modulus
	var _ **int32 = &new(inspect.Coordinator).MinISR
	var _ **bool = &new(inspect.Coordinator).UnderMinISR
	var _ *bool = &new(inspect.Explaining).NoLag
	var _ *[]watch.WarmUp = &new(inspect.LoggedMember).WarmUps
	var _ *int32 = &new(inspect.LoggedMember).LoadRebalances
	var _ *bool = &new(inspect.LoggedMember).Resetting
	var _ *[]inspect.WarmUp = &new(inspect.Member).WarmUps
	var _ **inspect.MemberLoad = &new(inspect.Member).Load
	var _ *inspect.MemberLoad
	var _ *float64 = &new(inspect.MemberLoad).Demand
	var _ *int = &new(inspect.MemberLoad).Unmeasured
	var _ *int = &new(inspect.MemberLoad).Inherited
	var _ **float64 = &new(inspect.MemberLoad).Capacity
	var _ **float64 = &new(inspect.MemberLoad).Utilization
	var _ *[]int32 = &new(inspect.Partition).AddingReplicas
	var _ *bool = &new(inspect.PartitionLag).Unsubscribed
	var _ **int64 = &new(inspect.PartitionLag).Next
	var _ **watch.Transaction = &new(inspect.PartitionLag).Transaction
	var _ **inspect.PartitionLoad = &new(inspect.PartitionLag).Load
	var _ *inspect.PartitionLoad
	var _ *float64 = &new(inspect.PartitionLoad).Rate
	var _ *float64 = &new(inspect.PartitionLoad).Cost
	var _ *float64 = &new(inspect.PartitionLoad).Demand
	var _ *watch.Millis = &new(inspect.PartitionLoad).Age
	var _ *bool = &new(inspect.PartitionLoad).Stale
	var _ *bool = &new(inspect.PartitionLoad).Inherited
	var _ *inspect.WarmUp
	var _ *[]watch.TopicPartitions = &new(inspect.WarmUp).Partitions
	var _ **time.Time = &new(inspect.WarmUp).Since
	var _ *bool = &new(inspect.WarmUp).Ready
	var _ func(assignor assign.Assignor, opts ...member.BalancerOption) kgo.GroupBalancer = member.Balancer
	var _ func() member.BalancerOption = member.BalancerEager
	var _ func(logger *slog.Logger) member.BalancerOption = member.BalancerLogger
	var _ *member.BalancerOption
	var _ *member.Blocker
	var _ *bool = &new(member.Config).AutoBalance
	var _ *time.Duration = &new(member.Config).BatchWait
	var _ *time.Duration = &new(member.Config).WarmUp
	var _ *error = &member.ErrNotStarted
	var _ *[]byte = &new(member.Event).Data
	var _ *[]member.LoadChange = &new(member.Event).Loads
	var _ *func() []byte = &new(member.HooksConfig).JoinData
	var _ *member.Load
	var _ *float64 = &new(member.Load).Demand
	var _ *float64 = &new(member.Load).Capacity
	var _ *member.LoadChange
	var _ *string = &new(member.LoadChange).Member
	var _ *float64 = &new(member.LoadChange).Before
	var _ *float64 = &new(member.LoadChange).After
	var _ func(*member.Member) member.Load = (*member.Member).Load
	var _ func(*member.Member, context.Context, func(ctx context.Context, p member.Partition) (member.PartitionHandler, error)) error = (*member.Member).RunPartitions
	var _ *member.Partition
	var _ *string = &new(member.Partition).Topic
	var _ *int32 = &new(member.Partition).Number
	var _ func(*member.Partition) string = (*member.Partition).String
	var _ member.PartitionHandler
	var _ member.PartitionHandler = interface {
		Close(ctx context.Context, cause error) error
		Handle(ctx context.Context, records []*kgo.Record) error
		Start(ctx context.Context, fence member.Fence) (offset int64, err error)
	}(nil)
	var _ *member.Blocker = &new(member.PartitionStatus).Blocked
	var _ *time.Time = &new(member.PartitionStatus).BlockedSince
	var _ *error = &new(member.PartitionStatus).Err
	var _ *float64 = &new(member.PartitionStatus).Rate
	var _ *float64 = &new(member.PartitionStatus).Demand
	var _ func(*act.Actor, func(preview inspect.Answer[*act.Removal], before act.SavedOffsets) error) *act.Actor = (*act.Actor).BeforeDelete
	var _ func(text io.Reader, group string) (act.Position, error) = act.ReadPosition
	var _ *map[string]string = &new(act.SavedOffsets).TopicIDs
	var _ *int64 = &new(deadletters.Counts).Hidden
	var _ func(*deadletters.Letter) string = (*deadletters.Letter).StackTrace
	var _ *[]deadletters.Place = &new(deadletters.Request).Skip
	var _ *func(group string) bool = &new(metrics.Options).Exclude
	var _ *string = &new(live.Group).Unit
	var _ *bool = &new(live.Options).WeighLoad
	var _ func(*membertest.Kafka, member.Config, func(context.Context, member.Partition) (member.PartitionHandler, error)) *membertest.Member = (*membertest.Kafka).StartPartitions
	var _ func(*membertest.Member) member.Load = (*membertest.Member).Load
	var _ func(*membertest.Member, context.Context, func(ctx context.Context, p member.Partition) (member.PartitionHandler, error)) error = (*membertest.Member).RunPartitions
	same[explain.Cause](t, "explain.LiveReset", explain.LiveReset, "live-reset")
	same[explain.Cause](t, "explain.OpenTransaction", explain.OpenTransaction, "open-transaction")
	same[explain.Cause](t, "explain.Stalled", explain.Stalled, "stalled")
	same[problem.Code](t, "problem.NoController", problem.NoController, "NO_CONTROLLER")
	same[problem.Code](t, "problem.NotResponding", problem.NotResponding, "BROKER_NOT_RESPONDING")
	same[problem.Code](t, "problem.StateTopicResized", problem.StateTopicResized, "STATE_TOPIC_RESIZED")
	same[problem.Code](t, "problem.TimestampUnusable", problem.TimestampUnusable, "TIMESTAMP_UNUSABLE")
	same[problem.Code](t, "problem.TopicUnsubscribed", problem.TopicUnsubscribed, "TOPIC_UNSUBSCRIBED")
	same[problem.Code](t, "problem.UnderMinISR", problem.UnderMinISR, "UNDER_MIN_ISR")
	same[problem.Code](t, "inspect.CodeNoController", inspect.CodeNoController, "NO_CONTROLLER")
	same[problem.Code](t, "inspect.CodeNotResponding", inspect.CodeNotResponding, "BROKER_NOT_RESPONDING")
	same[problem.Code](t, "inspect.CodeStateTopicResized", inspect.CodeStateTopicResized, "STATE_TOPIC_RESIZED")
	same[problem.Code](t, "inspect.CodeTimestampUnusable", inspect.CodeTimestampUnusable, "TIMESTAMP_UNUSABLE")
	same[problem.Code](t, "inspect.CodeTopicUnsubscribed", inspect.CodeTopicUnsubscribed, "TOPIC_UNSUBSCRIBED")
	same[problem.Code](t, "inspect.CodeUnderMinISR", inspect.CodeUnderMinISR, "UNDER_MIN_ISR")
	same[member.Blocker](t, "member.BlockedByCommit", member.BlockedByCommit, "commit")
	same[member.Blocker](t, "member.BlockedByFailure", member.BlockedByFailure, "handler-failing")
	same[member.Blocker](t, "member.BlockedByFetch", member.BlockedByFetch, "fetch")
	same[member.Blocker](t, "member.BlockedByStall", member.BlockedByStall, "handler-stalled")
	same[member.Blocker](t, "member.BlockedByStart", member.BlockedByStart, "start")
	same[member.Blocker](t, "member.BlockedByStop", member.BlockedByStop, "stopped")
	same[member.Blocker](t, "member.BlockedByTransaction", member.BlockedByTransaction, "transaction")
	same[member.Blocker](t, "member.BlockedByWrite", member.BlockedByWrite, "write")
	same[member.CauseKind](t, "member.CauseWarmedUp", member.CauseWarmedUp, "warmed-up")
	same(t, "member.Committed", member.Committed, -1)
	same[member.EventKind](t, "member.EventBlocked", member.EventBlocked, "blocked")
	same[member.EventKind](t, "member.EventDataDropped", member.EventDataDropped, "data-dropped")
	same[member.EventKind](t, "member.EventLoadRebalance", member.EventLoadRebalance, "load-rebalance")
	same[member.EventKind](t, "member.EventOversized", member.EventOversized, "oversized")
	same[inspect.Code](t, "act.CodeFutureTime", act.CodeFutureTime, "FUTURE_TIME")
	same[inspect.Code](t, "act.CodeNoUndo", act.CodeNoUndo, "NO_UNDO")
	same[inspect.Code](t, "act.CodeOtherGroups", act.CodeOtherGroups, "OTHER_GROUPS")
	same[inspect.Code](t, "act.CodeSkipsNoRecord", act.CodeSkipsNoRecord, "SKIPS_NO_RECORD")
	same[inspect.Code](t, "act.CodeTimestampAsOffset", act.CodeTimestampAsOffset, "TIMESTAMP_AS_OFFSET")
	same[inspect.Code](t, "act.CodeTopicRecreated", act.CodeTopicRecreated, "TOPIC_RECREATED")
	same[inspect.Code](t, "act.CodeWholeTopics", act.CodeWholeTopics, "WHOLE_TOPICS_ONLY")
	same[inspect.Code](t, "deadletters.CodeOpenTransaction", deadletters.CodeOpenTransaction, "OPEN_TRANSACTION")
	same[inspect.Code](t, "deadletters.CodeSkipped", deadletters.CodeSkipped, "SKIPPED")
	tagged(t, *new(assign.Member), "Data", "json:\"data,omitempty\"")
	tagged(t, *new(assign.Plan), "Data", "json:\"data,omitempty\"")
	tagged(t, *new(assign.Plan), "Partial", "json:\"partial,omitempty\"")
	tagged(t, *new(watch.LagChange), "Abandoned", "json:\"abandoned,omitempty\"")
	tagged(t, *new(watch.LagChange), "Transaction", "json:\"transaction,omitempty\"")
	tagged(t, *new(watch.Member), "WarmUps", "json:\"warmUps,omitempty\"")
	tagged(t, *new(watch.Member), "LoadRebalances", "json:\"loadRebalances,omitempty\"")
	tagged(t, *new(watch.Member), "Resetting", "json:\"resetting,omitempty\"")
	tagged(t, *new(watch.Transaction), "Offset", "json:\"offset\"")
	tagged(t, *new(watch.Transaction), "ProducerID", "json:\"producerId\"")
	tagged(t, *new(watch.Transaction), "ID", "json:\"transactionalId\"")
	tagged(t, *new(watch.Transaction), "OpenFor", "json:\"openForMs\"")
	tagged(t, *new(watch.Transaction), "AbortsIn", "json:\"abortsInMs\"")
	tagged(t, *new(watch.WarmUp), "Partitions", "json:\"partitions\"")
	tagged(t, *new(watch.WarmUp), "Since", "json:\"since\"")
	tagged(t, *new(watch.WarmUp), "Ready", "json:\"ready\"")
	tagged(t, *new(explain.Account), "AutoBalance", "json:\"autoBalance,omitempty\"")
	tagged(t, *new(offsetslog.Member), "WarmUps", "json:\"warmUps,omitempty\"")
	tagged(t, *new(offsetslog.Member), "LoadRebalances", "json:\"loadRebalances,omitempty\"")
	tagged(t, *new(offsetslog.Member), "Resetting", "json:\"resetting,omitempty\"")
	tagged(t, *new(inspect.Coordinator), "Modulus", "json:\"modulus\"")
	tagged(t, *new(inspect.Coordinator), "MinISR", "json:\"minIsr\"")
	tagged(t, *new(inspect.Coordinator), "UnderMinISR", "json:\"underMinIsr\"")
	tagged(t, *new(inspect.LoggedMember), "WarmUps", "json:\"warmUps,omitempty\"")
	tagged(t, *new(inspect.LoggedMember), "LoadRebalances", "json:\"loadRebalances,omitempty\"")
	tagged(t, *new(inspect.LoggedMember), "Resetting", "json:\"resetting,omitempty\"")
	tagged(t, *new(inspect.Member), "WarmUps", "json:\"warmUps\"")
	tagged(t, *new(inspect.Member), "Load", "json:\"load,omitempty\"")
	tagged(t, *new(inspect.MemberLoad), "Demand", "json:\"demand\"")
	tagged(t, *new(inspect.MemberLoad), "Unmeasured", "json:\"unmeasured\"")
	tagged(t, *new(inspect.MemberLoad), "Inherited", "json:\"inherited\"")
	tagged(t, *new(inspect.MemberLoad), "Capacity", "json:\"capacity\"")
	tagged(t, *new(inspect.MemberLoad), "Utilization", "json:\"utilization\"")
	tagged(t, *new(inspect.Partition), "AddingReplicas", "json:\"addingReplicas\"")
	tagged(t, *new(inspect.PartitionLag), "Unsubscribed", "json:\"unsubscribed\"")
	tagged(t, *new(inspect.PartitionLag), "Next", "json:\"next\"")
	tagged(t, *new(inspect.PartitionLag), "Transaction", "json:\"transaction\"")
	tagged(t, *new(inspect.PartitionLag), "Load", "json:\"load,omitempty\"")
	tagged(t, *new(inspect.PartitionLoad), "Rate", "json:\"rate\"")
	tagged(t, *new(inspect.PartitionLoad), "Cost", "json:\"costSeconds\"")
	tagged(t, *new(inspect.PartitionLoad), "Demand", "json:\"demand\"")
	tagged(t, *new(inspect.PartitionLoad), "Age", "json:\"ageMs\"")
	tagged(t, *new(inspect.PartitionLoad), "Stale", "json:\"stale\"")
	tagged(t, *new(inspect.PartitionLoad), "Inherited", "json:\"inherited\"")
	tagged(t, *new(inspect.WarmUp), "Partitions", "json:\"partitions\"")
	tagged(t, *new(inspect.WarmUp), "Since", "json:\"since\"")
	tagged(t, *new(inspect.WarmUp), "Ready", "json:\"ready\"")
	tagged(t, *new(act.SavedOffsets), "TopicIDs", "json:\"topicIds,omitempty\"")
	tagged(t, *new(deadletters.Counts), "Hidden", "json:\"hidden\"")
	tagged(t, *new(deadletters.Request), "Skip", "json:\"-\"")
}

func TestAPIOf_55ba338f(t *testing.T) {
	var _ *int = &new(offline.Counts).Warned
	var _ func(*offline.Problem) (warnings []string) = (*offline.Problem).Warnings
	var _ *[]string = &new(offline.Result).Warnings
	var _ *int = &new(watch.GenerationChange).Revoked
	var _ *bool = &new(watch.GenerationChange).AutoBalance
	var _ *bool = &new(watch.WarmUp).Failing
	var _ *watch.Millis = &new(watch.WarmUp).Timeout
	var _ *bool = &new(explain.Backlog).Undated
	var _ *explain.LagSample
	var _ *int64 = &new(explain.LagSample).Committed
	var _ *int64 = &new(explain.LagSample).Lag
	var _ *explain.Load
	var _ *watch.MemberRef = &new(explain.Load).Member
	var _ *float64 = &new(explain.Load).Utilization
	var _ *bool = &new(explain.Load).Inherited
	var _ *int64 = &new(explain.Load).Lag
	var _ *string = &new(explain.Load).Topic
	var _ *int32 = &new(explain.Load).Partition
	var _ *float64 = &new(explain.Load).PartitionUtilization
	var _ *explain.MemberEvent
	var _ *string = &new(explain.MemberEvent).Member
	var _ *string = &new(explain.MemberEvent).Instance
	var _ *string = &new(explain.MemberEvent).ClientID
	var _ *string = &new(explain.MemberEvent).Host
	var _ *string = &new(explain.MemberEvent).Kind
	var _ *string = &new(explain.MemberEvent).Subject
	var _ *int32 = &new(explain.MemberEvent).Generation
	var _ *string = &new(explain.MemberEvent).Error
	var _ *string = &new(explain.MemberEvent).Protocol
	var _ *[]string = &new(explain.MemberEvent).Topics
	var _ *string = &new(explain.MemberEvent).State
	var _ *watch.Millis = &new(explain.MemberEvent).SessionTimeout
	var _ *watch.Millis = &new(explain.MemberEvent).RebalanceTimeout
	var _ *[]explain.MemberEventCause = &new(explain.MemberEvent).Causes
	var _ *string = &new(explain.MemberEvent).Topic
	var _ *int32 = &new(explain.MemberEvent).Partition
	var _ *int64 = &new(explain.MemberEvent).Offset
	var _ *int = &new(explain.MemberEvent).Records
	var _ *int = &new(explain.MemberEvent).Attempt
	var _ *string = &new(explain.MemberEvent).Reason
	var _ *explain.MemberEventCause
	var _ *string = &new(explain.MemberEventCause).Kind
	var _ *string = &new(explain.MemberEventCause).Member
	var _ *string = &new(explain.MemberEventCause).Topic
	var _ *string = &new(explain.MemberEventCause).Detail
	var _ func(*explain.MemberEventCause) string = (*explain.MemberEventCause).String
	var _ **explain.MemberEvent = &new(explain.Observation).Said
	var _ **explain.LagSample = &new(explain.Observation).Lag
	var _ **explain.Load = &new(explain.Observation).Load
	var _ func(r io.Reader, group string, since time.Time) (heard explain.Heard, err error) = explain.ReadMemberEvents
	var _ func(r io.Reader, group string, since time.Time) (explain.Heard, error) = explain.ReadSaid
	var _ *[]explain.MemberEventCause = &new(explain.Said).Causes
	var _ *string = &new(explain.Said).Topic
	var _ *int32 = &new(explain.Said).Partition
	var _ *int64 = &new(explain.Said).Offset
	var _ *int = &new(explain.Said).Records
	var _ *int = &new(explain.Said).Attempt
	var _ *string = &new(explain.Said).Reason
	var _ func(*explain.MemberEventCause) string = (*explain.SaidCause).String
	var _ **string = &new(inspect.Group).TransactGroup
	var _ **string = &new(inspect.Group).TransactOf
	var _ *bool = &new(inspect.PartitionLoad).Keyed
	var _ func(*inspect.PartitionLoad) bool = (*inspect.PartitionLoad).Overloaded
	var _ *bool = &new(inspect.WarmUp).Failing
	var _ *watch.Millis = &new(inspect.WarmUp).Timeout
	var _ *bool = &new(member.Config).ObserveOnly
	var _ *func(record *kgo.Record) []byte = &new(member.Config).OrderKey
	var _ *time.Duration = &new(member.Config).StartTimeout
	var _ func(_ context.Context, failure member.Failure) member.Decision = member.DeadLetterPermanent
	var _ func(*member.Election) = (*member.Election).Campaign
	var _ *error = &member.ErrCommitBypassed
	var _ *error = &member.ErrInterrupted
	var _ *error = &member.ErrSuperseded
	var _ *error = &member.ErrUncommitted
	var _ *[]member.LoadMove = &new(member.Event).Moves
	var _ func(*member.FencingToken, member.FencingToken) int = (*member.Fence).Compare
	var _ func(*member.FencingToken) string = (*member.Fence).String
	var _ *member.FencingToken
	var _ *string = &new(member.FencingToken).Group
	var _ *string = &new(member.FencingToken).Member
	var _ *int64 = &new(member.FencingToken).Number
	var _ func(*member.FencingToken, member.FencingToken) int = (*member.FencingToken).Compare
	var _ func(*member.FencingToken) string = (*member.FencingToken).String
	var _ *func(ctx context.Context, rebalance member.Rebalance) (assign.Plan, error) = &new(member.HooksConfig).OnPlan
	var _ func(ctx context.Context) bool = member.Interrupted
	var _ *member.FencingToken = &new(member.Leader).Fence
	var _ *member.LoadMove
	var _ *string = &new(member.LoadMove).Topic
	var _ *int32 = &new(member.LoadMove).Partition
	var _ *string = &new(member.LoadMove).From
	var _ *string = &new(member.LoadMove).To
	var _ *float64 = &new(member.LoadMove).Weight
	var _ func(*member.Member) = (*member.Member).PauseAll
	var _ func(*member.Member) = (*member.Member).ResumeAll
	var _ func(*member.Member) (member.Scale, bool) = (*member.Member).Scale
	var _ func(*member.Member, bool) = (*member.Member).SetObserveOnly
	var _ member.PartitionHandler = interface {
		Close(ctx context.Context, cause error) error
		Handle(ctx context.Context, records []*kgo.Record) error
		Start(ctx context.Context, fence member.FencingToken) (offset int64, err error)
	}(nil)
	var _ *member.Rebalance
	var _ *string = &new(member.Rebalance).Group
	var _ *int32 = &new(member.Rebalance).Generation
	var _ *string = &new(member.Rebalance).Leader
	var _ *string = &new(member.Rebalance).Protocol
	var _ *bool = &new(member.Rebalance).Cooperative
	var _ *assign.Group = &new(member.Rebalance).Problem
	var _ *[]string = &new(member.Rebalance).Held
	var _ *[]member.Cause = &new(member.Rebalance).Causes
	var _ *[]string = &new(member.Rebalance).Isolated
	var _ *assign.Plan = &new(member.Rebalance).Proposed
	var _ *assign.Stats = &new(member.Rebalance).Stats
	var _ *assign.Assignment = &new(member.Rebalance).Previous
	var _ *[]assign.Member = &new(member.Rebalance).PreviousMembers
	var _ *member.Scale
	var _ *int = &new(member.Scale).Needed
	var _ *float64 = &new(member.Scale).Work
	var _ *member.ScaleLimit = &new(member.Scale).Limit
	var _ *member.ScaleLimit
	var _ func(*member.ScaleLimit) string = (*member.ScaleLimit).String
	var _ func(stored int64) error = member.StaleToken
	var _ func(*member.Term) member.FencingToken = (*member.Term).Fence
	var _ func(*member.Term) member.FencingToken = (*member.Term).FencingToken
	var _ func(ctx context.Context) [16]byte = member.TopicID
	var _ func(ctx context.Context) context.Context = member.Untracked
	var _ func(*deadletters.Record) []kgo.RecordHeader = (*deadletters.Letter).Headers
	var _ func(*deadletters.Record) string = (*deadletters.Letter).StackTrace
	var _ *[]deadletters.Record = &new(deadletters.Letters).Letters
	var _ func(r *kgo.Record) deadletters.Record = deadletters.Read
	var _ *deadletters.Record
	var _ *int32 = &new(deadletters.Record).Partition
	var _ *int64 = &new(deadletters.Record).Offset
	var _ **time.Time = &new(deadletters.Record).Written
	var _ **deadletters.Origin = &new(deadletters.Record).Origin
	var _ **string = &new(deadletters.Record).Group
	var _ **int64 = &new(deadletters.Record).Attempts
	var _ **string = &new(deadletters.Record).Error
	var _ *int64 = &new(deadletters.Record).Replays
	var _ **kgo.Record = &new(deadletters.Record).Record
	var _ func(*deadletters.Record) []kgo.RecordHeader = (*deadletters.Record).Headers
	var _ func(*deadletters.Record) string = (*deadletters.Record).StackTrace
	var _ func(*membertest.Kafka, member.Config, func(ctx context.Context, m *member.Member) error) *membertest.Member = (*membertest.Kafka).StartFunc
	var _ func(*membertest.Member) = (*membertest.Member).PauseAll
	var _ func(*membertest.Member) = (*membertest.Member).ResumeAll
	var _ func(*membertest.Member) (member.Scale, bool) = (*membertest.Member).Scale
	var _ func(*membertest.Member, bool) = (*membertest.Member).SetObserveOnly
	var _ func(ctx context.Context, m *member.Member, transform transact.Transform) error = transact.Run
	var _ *transact.Transform
	same[explain.Cause](t, "explain.FallingBehind", explain.FallingBehind, "falling-behind")
	same[explain.Cause](t, "explain.Overloaded", explain.Overloaded, "overloaded")
	same[explain.Cause](t, "explain.StuckRebalance", explain.StuckRebalance, "stuck-rebalance")
	same[explain.Cause](t, "explain.StuckWarmUp", explain.StuckWarmUp, "stuck-warm-up")
	same[problem.Code](t, "problem.ClockSkew", problem.ClockSkew, "CLOCK_SKEW")
	same[problem.Code](t, "inspect.CodeClockSkew", inspect.CodeClockSkew, "CLOCK_SKEW")
	same[member.EventKind](t, "member.EventHotPartition", member.EventHotPartition, "oversized")
	same[member.EventKind](t, "member.EventLeaderRestored", member.EventLeaderRestored, "led")
	same[member.EventKind](t, "member.EventLoadProposal", member.EventLoadProposal, "load-proposal")
	same[member.HealthState](t, "member.HealthStarting", member.HealthStarting, "starting")
	same[member.ScaleLimit](t, "member.ScaleLimitDownstream", member.ScaleLimitDownstream, 1)
	same[member.ScaleLimit](t, "member.ScaleLimitNone", member.ScaleLimitNone, 0)
	same[member.ScaleLimit](t, "member.ScaleLimitPartitions", member.ScaleLimitPartitions, 2)
	same[inspect.Code](t, "act.CodeTokensRestart", act.CodeTokensRestart, "FENCING_TOKENS_RESTART")
	same[inspect.Code](t, "act.CodeTransacted", act.CodeTransacted, "TRANSACTED")
	tagged(t, *new(watch.GenerationChange), "Revoked", "json:\"revoked,omitempty\"")
	tagged(t, *new(watch.GenerationChange), "AutoBalance", "json:\"autoBalance,omitempty\"")
	tagged(t, *new(watch.WarmUp), "Failing", "json:\"failing,omitempty\"")
	tagged(t, *new(watch.WarmUp), "Timeout", "json:\"timeoutMs,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Member", "json:\"member,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Instance", "json:\"instance,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "ClientID", "json:\"clientId,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Host", "json:\"host,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Kind", "json:\"kind\"")
	tagged(t, *new(explain.MemberEvent), "Subject", "json:\"subject,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Generation", "json:\"generation,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Error", "json:\"error,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Protocol", "json:\"protocol,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Topics", "json:\"topics,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "State", "json:\"state,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "SessionTimeout", "json:\"sessionTimeoutMs,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "RebalanceTimeout", "json:\"rebalanceTimeoutMs,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Causes", "json:\"causes,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Topic", "json:\"topic,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Partition", "json:\"partition,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Offset", "json:\"offset,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Records", "json:\"records,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Attempt", "json:\"attempt,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Reason", "json:\"reason,omitempty\"")
	tagged(t, *new(explain.MemberEventCause), "Kind", "json:\"kind\"")
	tagged(t, *new(explain.MemberEventCause), "Member", "json:\"member,omitempty\"")
	tagged(t, *new(explain.MemberEventCause), "Topic", "json:\"topic,omitempty\"")
	tagged(t, *new(explain.MemberEventCause), "Detail", "json:\"detail,omitempty\"")
	tagged(t, *new(explain.Said), "Topic", "json:\"topic,omitempty\"")
	tagged(t, *new(explain.Said), "Partition", "json:\"partition,omitempty\"")
	tagged(t, *new(explain.Said), "Offset", "json:\"offset,omitempty\"")
	tagged(t, *new(explain.Said), "Records", "json:\"records,omitempty\"")
	tagged(t, *new(explain.Said), "Attempt", "json:\"attempt,omitempty\"")
	tagged(t, *new(explain.Said), "Reason", "json:\"reason,omitempty\"")
	tagged(t, *new(inspect.Group), "TransactGroup", "json:\"transactGroup,omitempty\"")
	tagged(t, *new(inspect.Group), "TransactOf", "json:\"transactOf,omitempty\"")
	tagged(t, *new(inspect.PartitionLoad), "Keyed", "json:\"keyed\"")
	tagged(t, *new(inspect.WarmUp), "Failing", "json:\"failing,omitempty\"")
	tagged(t, *new(inspect.WarmUp), "Timeout", "json:\"timeoutMs,omitempty\"")
	tagged(t, *new(member.FencingToken), "Group", "json:\"group\"")
	tagged(t, *new(member.FencingToken), "Member", "json:\"member\"")
	tagged(t, *new(member.FencingToken), "Number", "json:\"number\"")
	tagged(t, *new(deadletters.Record), "Partition", "json:\"partition\"")
	tagged(t, *new(deadletters.Record), "Offset", "json:\"offset\"")
	tagged(t, *new(deadletters.Record), "Written", "json:\"written\"")
	tagged(t, *new(deadletters.Record), "Origin", "json:\"origin\"")
	tagged(t, *new(deadletters.Record), "Group", "json:\"group\"")
	tagged(t, *new(deadletters.Record), "Attempts", "json:\"attempts\"")
	tagged(t, *new(deadletters.Record), "Error", "json:\"error\"")
	tagged(t, *new(deadletters.Record), "Replays", "json:\"replays\"")
	tagged(t, *new(deadletters.Record), "Record", "json:\"-\"")
}

func TestAPIOf_be254bb6(t *testing.T) {
	var _ *int = &new(assign.Plan).Postponed
	var _ *bool = &new(assign.Plan).Split
	var _ func(t testing.TB, assignor assign.Assignor, options ...assigntest.Option) = assigntest.Check
	var _ func(edit func(r *rand.Rand, m *assign.Member)) assigntest.Option = assigntest.EachMember
	var _ func() assigntest.Option = assigntest.EqualSubscriptions
	var _ func(n int) assigntest.Option = assigntest.Histories
	var _ func() assigntest.Option = assigntest.IgnoreDraining
	var _ func(key string, values ...string) assigntest.Option = assigntest.Label
	var _ *assigntest.Option
	var _ func(seed uint64) assigntest.Option = assigntest.Seed
	var _ func(topics ...assign.Topic) assigntest.Option = assigntest.Topics
	var _ func(accept func(assign.Group) bool) assigntest.Option = assigntest.Where
	var _ *bool = &new(watch.SightChange).Superseded
	var _ *explain.Check
	var _ *explain.CheckKind = &new(explain.Check).Kind
	var _ *explain.CheckResult = &new(explain.Check).Result
	var _ *string = &new(explain.Check).Text
	var _ *explain.Sureness = &new(explain.Check).Sure
	var _ *[]watch.TopicPartitions = &new(explain.Check).Partitions
	var _ *explain.CheckKind
	var _ *explain.CheckResult
	var _ *string = &new(explain.MemberEvent).Level
	var _ **explain.Check = &new(explain.Observation).Check
	var _ func(r io.Reader, group string, since time.Time) (parsed explain.Heard, err error) = explain.ReadMemberEvents
	var _ *string = &new(explain.Said).Level
	var _ **string = &new(offsetslog.ClassicMember).AnnouncedLeader
	var _ func(report func(records int64)) inspect.Option = inspect.LogProgress
	var _ *member.Ack
	var _ func(*member.Ack) context.Context = (*member.Ack).Context
	var _ func(*member.Ack, error) = (*member.Ack).Done
	var _ func(*member.Ack, time.Duration) = (*member.Ack).DueIn
	var _ func(*member.Ack, int64) = (*member.Ack).RaiseLimit
	var _ func(*member.Ack) <-chan struct{} = (*member.Ack).Urgent
	var _ func(ctx context.Context) *member.Ack = member.Defer
	var _ func(*member.Member, context.Context, ...*kgo.Record) error = (*member.Member).Produce
	var _ func(cfg member.SinkConfig, write func(ctx context.Context, records []*kgo.Record) error) member.Handler = member.Sink
	var _ *member.SinkConfig
	var _ *int = &new(member.SinkConfig).MaxRecords
	var _ *int64 = &new(member.SinkConfig).MaxBytes
	var _ *time.Duration = &new(member.SinkConfig).MaxWait
	var _ func(*membertest.Kafka) = (*membertest.Kafka).FailOnFallback
	var _ func(*membertest.Member, context.Context, ...*kgo.Record) error = (*membertest.Member).Produce
	var _ *transact.Config
	var _ *int = &new(transact.Config).TransactionsPerSecond
	var _ func(ctx context.Context, m *member.Member, cfg transact.Config, transform transact.Transform) error = transact.RunWith
	same[explain.Cause](t, "explain.BrokerFault", explain.BrokerFault, "broker-fault")
	same[explain.CheckKind](t, "explain.CheckCoordinator", explain.CheckCoordinator, "coordinator")
	same[explain.CheckResult](t, "explain.CheckFailed", explain.CheckFailed, "failed")
	same[explain.CheckResult](t, "explain.CheckInconclusive", explain.CheckInconclusive, "inconclusive")
	same[explain.CheckKind](t, "explain.CheckLeaders", explain.CheckLeaders, "leaders")
	same[explain.CheckKind](t, "explain.CheckOwners", explain.CheckOwners, "owners")
	same[explain.CheckResult](t, "explain.CheckPassed", explain.CheckPassed, "passed")
	same[explain.CheckKind](t, "explain.CheckProgress", explain.CheckProgress, "progress")
	same[explain.CheckKind](t, "explain.CheckTopics", explain.CheckTopics, "topics")
	same[explain.Cause](t, "explain.LoggedWarnings", explain.LoggedWarnings, "logged-warnings")
	same[explain.Cause](t, "explain.MissingTopic", explain.MissingTopic, "missing-topic")
	same[explain.Cause](t, "explain.UnownedPartitions", explain.UnownedPartitions, "unowned-partitions")
	tagged(t, *new(assign.Plan), "Postponed", "json:\"postponed,omitempty\"")
	tagged(t, *new(assign.Plan), "Split", "json:\"split,omitempty\"")
	tagged(t, *new(watch.SightChange), "Superseded", "json:\"superseded,omitempty\"")
	tagged(t, *new(explain.MemberEvent), "Level", "json:\"level,omitempty\"")
	tagged(t, *new(explain.Said), "Level", "json:\"level,omitempty\"")
}

func TestAPIOf_aacd1e87(t *testing.T) {
	same[explain.CheckKind](t, "explain.CheckAssignment", explain.CheckAssignment, "assignment")
	same[explain.CheckKind](t, "explain.CheckHistory", explain.CheckHistory, "history")
	same[explain.CheckKind](t, "explain.CheckMetadata", explain.CheckMetadata, "metadata")
	same[explain.CheckKind](t, "explain.CheckOffsets", explain.CheckOffsets, "offsets")
	same[explain.Cause](t, "explain.InvalidAssignment", explain.InvalidAssignment, "invalid-assignment")
	same[explain.Cause](t, "explain.OffsetsOutOfRange", explain.OffsetsOutOfRange, "offsets-out-of-range")
}

func TestAPIOf_fc8c733c(t *testing.T) {
	var _ *bool = &new(assign.Balanced).RacksFirst
	var _ *assign.Candidate
	var _ *assign.Topic = &new(assign.Candidate).Topic
	var _ *int32 = &new(assign.Candidate).Partition
	var _ *assign.Member = &new(assign.Candidate).Member
	var _ *bool = &new(assign.Member).Leader
	var _ func(name string, rule func(assign.Candidate) bool) assign.Balanced = assign.Prefer
	var _ *string = &new(assign.Topic).Source
	var _ *bool = &new(offline.Options).RacksFirst
	var _ **time.Duration = &new(explain.Backlog).Age
	var _ *bool = &new(explain.Backlog).Unsubscribed
	var _ **explain.Progress = &new(explain.Diagnosis).Progress
	var _ **explain.OffsetHistory = &new(explain.Observation).Offsets
	var _ *explain.OffsetHistory
	var _ *string = &new(explain.OffsetHistory).Topic
	var _ *int32 = &new(explain.OffsetHistory).Partition
	var _ *int64 = &new(explain.OffsetHistory).Committed
	var _ *[]explain.TimedOffset = &new(explain.OffsetHistory).Commits
	var _ *[]explain.TimedOffset = &new(explain.OffsetHistory).Ends
	var _ *[]explain.TimedOffset = &new(explain.OffsetHistory).EarlierEnds
	var _ *explain.Progress
	var _ **float64 = &new(explain.Progress).Arriving
	var _ **float64 = &new(explain.Progress).Handled
	var _ *int64 = &new(explain.Progress).Lag
	var _ **watch.Millis = &new(explain.Progress).Age
	var _ func(*explain.Progress) string = (*explain.Progress).String
	var _ *explain.TimedOffset
	var _ *time.Time = &new(explain.TimedOffset).At
	var _ *int64 = &new(explain.TimedOffset).Offset
	var _ func(err error) error = member.Unavailable
	same[assign.Constraint](t, "assign.ConstraintPrefer", assign.ConstraintPrefer, "prefer")
	same[explain.Cause](t, "explain.AbandonedTopic", explain.AbandonedTopic, "abandoned-topic")
	tagged(t, *new(assign.Member), "Leader", "json:\"leader,omitempty\"")
	tagged(t, *new(assign.Topic), "Source", "json:\"source,omitempty\"")
	tagged(t, *new(explain.Diagnosis), "Progress", "json:\"progress,omitempty\"")
	tagged(t, *new(explain.Progress), "Arriving", "json:\"arrivingPerSecond\"")
	tagged(t, *new(explain.Progress), "Handled", "json:\"handledPerSecond\"")
	tagged(t, *new(explain.Progress), "Lag", "json:\"lag\"")
	tagged(t, *new(explain.Progress), "Age", "json:\"ageMs\"")
}

func TestAPIOf_64e7f8d4(t *testing.T) {
	var _ func(*assign.Balanced) bool = (*assign.Balanced).HasRule
	var _ *bool = &new(explain.OffsetHistory).LagUnknown
}

func TestAPIOf_26b1b8a6(t *testing.T) {
	var _ *string = &new(explain.Check).Do
	var _ *bool = &new(explain.OffsetHistory).Quiet
	var _ *bool = &new(explain.Progress).AtLeast
	var _ *bool = &new(inspect.GroupDetails).AwaitFailover
	tagged(t, *new(explain.Progress), "AtLeast", "json:\"atLeast,omitempty\"")
}

func TestAPIOf_fa8742f0(t *testing.T) {
	var _ **int64 = &new(explain.OffsetHistory).CommittedAtFirstPoll
	var _ *int = &new(member.ElectionConfig).StepDownAfter
	var _ func(*membertest.Member) = (*membertest.Member).Crash
}

func TestAPIOf_eab34122(t *testing.T) {
	var _ func() inspect.Option = inspect.SkipTopicConfigs
}

func TestAPIOf_21e6554d(t *testing.T) {
	var _ *bool = &new(inspect.GroupDetails).WholeTopics
}

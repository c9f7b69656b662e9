package soak

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// configVariable holds a processConfig as JSON. If it is set, the test binary runs as a soak process.
const configVariable = "GROUPKIT_SOAK_PROCESS"

// The timeouts of all processes.
const (
	sessionTimeout    = 6 * time.Second
	rebalanceTimeout  = 8 * time.Second
	heartbeatInterval = 200 * time.Millisecond
)

type processConfig struct {
	Process int
	Seeds   []string
	Proxy   string // the address of the process's proxy
	Ledger  string // the address of the ledger
	Group   string
	Topic   string // "" for a candidate in an election
	Run     bool   // use member.Member instead of a client with hooks
	KIP848  bool   // use the KIP-848 protocol
	Tally   string // the address of the tally; only in the long soak
}

// A command is one line on the standard input of a process.
type command struct {
	Do  string
	For time.Duration // drain, slow
}

// The commands.
const (
	doDrain       = "drain"     // take For to handle the next records; a client with hooks cannot rejoin meanwhile
	doSlow        = "slow"      // delay the next return of Lead by For
	doRebalance   = "rebalance" // trigger a rebalance
	doResign      = "resign"    // resign and stand again
	doKillJoining = "kill-join" // SIGKILL itself on the next JoinGroup response
	doStopJoining = "stop-join" // SIGSTOP itself on the next JoinGroup response
	doLeave       = "leave"     // close and exit
)

// child is the state of a child process.
type child struct {
	cfg    processConfig
	client *kgo.Client // of a consumer
	hooks  *member.Hooks
	member *member.Member
	el     *member.Election
	ready  chan struct{} // closed when the fields above are set

	mu     sync.Mutex // serializes ledger requests
	out    *json.Encoder
	in     *json.Decoder
	drain  atomic.Int64
	slow   atomic.Int64
	atJoin atomic.Int32 // the signal to raise on the next JoinGroup response

	assigned atomic.Pointer[member.Event] // the event of the current assignment

	priority int32 // owned by the goroutine that reads commands
}

// ProcessMain runs this binary as a child process and exits, if a scenario of this package started
// it. Otherwise it returns at once. Call it first in TestMain.
func ProcessMain() {
	if os.Getenv(configVariable) != "" {
		runChild()
		os.Exit(0)
	}
}

// runChild is the main function of a child process. It returns when its standard input
// closes, so that it cannot outlive the test.
func runChild() {
	s := &child{ready: make(chan struct{})}
	if err := json.Unmarshal([]byte(os.Getenv(configVariable)), &s.cfg); err != nil {
		panic(err)
	}
	if s.cfg.Tally != "" {
		s.runLong()
		return
	}
	conn, err := net.Dial("tcp", s.cfg.Ledger)
	if err != nil {
		panic(err)
	}
	s.out, s.in = json.NewEncoder(conn), json.NewDecoder(conn)
	ctx, cancel := context.WithCancel(context.Background())
	switch {
	case s.cfg.Topic == "":
		s.startElection()
	case s.cfg.Run:
		s.startMember()
	default:
		s.startConsumer()
	}
	close(s.ready)
	go func() {
		defer cancel()
		commands := json.NewDecoder(os.Stdin)
		for {
			var c command
			if commands.Decode(&c) != nil || c.Do == doLeave {
				return
			}
			s.do(c)
		}
	}()
	switch {
	case s.el != nil:
		<-ctx.Done()
		_ = s.el.Close(context.Background())
	case s.member != nil:
		if err := s.member.Run(ctx, s.handle); err != nil {
			panic(err)
		}
		_ = s.member.Close(context.Background())
	default:
		s.consume(ctx)
		s.hooks.Close()
		s.client.CloseAllowingRebalance()
	}
}

func (s *child) do(c command) {
	switch c.Do {
	case doDrain:
		s.drain.Store(int64(c.For))
	case doSlow:
		s.slow.Store(int64(c.For))
	case doKillJoining:
		s.atJoin.Store(int32(syscall.SIGKILL))
	case doStopJoining:
		s.atJoin.Store(int32(syscall.SIGSTOP))
	case doRebalance:
		if s.el != nil {
			s.priority = 1 - s.priority // NoTakeover keeps the leader
			s.el.SetPriority(s.priority)
			return
		}
		s.client.ForceRebalance()
	case doResign:
		_ = s.el.Resign(context.Background())
		s.el.Campaign()
	}
}

func (s *child) opts() []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(s.cfg.Seeds...), kgo.Dialer(proxyDialer(s.cfg.Proxy)), kgo.WithHooks(atJoin{s}),
	}
}

// atJoin kills or pauses the process between JoinGroup and SyncGroup.
type atJoin struct{ *child }

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (a atJoin) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if key != int16(kmsg.JoinGroup) || e2e.Err() != nil {
		return
	}
	if signal := a.atJoin.Swap(0); signal != 0 {
		_ = syscall.Kill(os.Getpid(), syscall.Signal(signal))
	}
}

// silent keeps stderr empty, where any output fails the test. The ledger has the events.
var silent = slog.New(slog.DiscardHandler)

func (s *child) startElection() {
	var err error
	s.el, err = member.Elect(s.cfg.Group, member.ElectionConfig{
		Client:  s.opts(),
		Payload: fmt.Append(nil, s.cfg.Process),
		Lead:    s.lead, OnEvent: s.event, Logger: silent, NoTakeover: true,
		SessionTimeout: sessionTimeout, RebalanceTimeout: rebalanceTimeout, HeartbeatInterval: heartbeatInterval,
	})
	if err != nil {
		panic(err)
	}
}

func (s *child) hooksConfig() member.HooksConfig {
	return member.HooksConfig{
		Protocols: []member.Protocol{{Assignor: assign.Balanced{}}},
		Lead:      s.lead, OnEvent: s.event, Logger: silent,
	}
}

func (s *child) consumerOpts() []kgo.Opt {
	return append(s.opts(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.SessionTimeout(sessionTimeout), kgo.RebalanceTimeout(rebalanceTimeout), kgo.HeartbeatInterval(heartbeatInterval),
		kgo.RequestTimeoutOverhead(sessionTimeout/2),
	)
}

func (s *child) startMember() {
	cfg := member.Config{
		Group: s.cfg.Group, Topics: []string{s.cfg.Topic},
		HooksConfig: s.hooksConfig(), Client: s.consumerOpts(),
	}
	if s.cfg.KIP848 {
		cfg.GroupProtocol, cfg.HooksConfig = member.ConsumerProtocol, member.HooksConfig{OnEvent: s.event, Logger: silent}
	}
	var err error
	if s.member, err = member.New(cfg); err != nil {
		panic(err)
	}
	s.client = s.member.Client()
}

// handle handles the records of one partition. After a drain command it takes that long, unless ctx
// is canceled.
func (s *child) handle(ctx context.Context, records []*kgo.Record) error {
	under := s.assigned.Load()
	at, takes := harness.Clock(), s.drain.Swap(0)
	if takes > 0 {
		s.record(harness.Entry{Kind: harness.Draining, Member: under.Member})
	}
	before, generation := at, s.generation()
	for end := at + takes; ; at = harness.Clock() {
		err := ctx.Err()
		if time.Duration(at-before) > sessionTimeout/2 {
			// The process was paused, so its commit must be rejected.
			s.record(harness.Entry{Kind: harness.HandlerResumed, At: at, Member: under.Member, Canceled: err != nil, Commit: s.commit(under.Member, generation)})
		}
		if err != nil {
			return err
		}
		before, generation = at, s.generation()
		e := harness.Entry{Kind: harness.Handled, At: at, Checked: true, Member: under.Member, Generation: under.Generation, Partition: records[0].Partition}
		if at >= end {
			for _, r := range records {
				e.Values = append(e.Values, string(r.Value))
			}
			s.record(e)
			return nil
		}
		s.record(e)
		pause := time.NewTimer(10 * time.Millisecond)
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
		}
	}
}

func (s *child) startConsumer() {
	var err error
	if s.hooks, err = member.NewHooks(s.hooksConfig()); err != nil {
		panic(err)
	}
	s.client, err = kgo.NewClient(append(append(s.hooks.Opts(), s.consumerOpts()...),
		kgo.ConsumerGroup(s.cfg.Group), kgo.ConsumeTopics(s.cfg.Topic),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
	)...)
	if err != nil {
		panic(err)
	}
	if err := s.hooks.Attach(s.client); err != nil {
		panic(err)
	}
}

// consume handles and commits records while it blocks rebalances. The coordinator evicts a member
// that blocks for too long.
func (s *child) consume(ctx context.Context) {
	for ctx.Err() == nil {
		fetches := s.client.PollRecords(ctx, 100)
		if fetches.NumRecords() == 0 {
			s.client.AllowRebalance()
			continue
		}
		under := s.assigned.Load() // the client's GroupMetadata may already be newer
		if drain := s.drain.Swap(0); drain > 0 {
			s.record(harness.Entry{Kind: harness.Draining, Member: under.Member})
			time.Sleep(time.Duration(drain))
		}
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			e := harness.Entry{Kind: harness.Handled, Member: under.Member, Generation: under.Generation, Partition: p.Partition}
			for _, r := range p.Records {
				e.Values = append(e.Values, string(r.Value))
			}
			if len(e.Values) > 0 {
				s.record(e)
			}
		})
		call, cancel := context.WithTimeout(context.Background(), sessionTimeout)
		_ = s.client.CommitUncommittedOffsets(call) // on failure the records are redelivered
		cancel()
		s.client.AllowRebalance()
	}
}

// lead writes to the ledger until its term ends.
func (s *child) lead(ctx context.Context, term member.Term) error {
	<-s.ready
	before, generation := harness.Clock(), s.generation()
	for {
		e := harness.Entry{Kind: harness.Acted, At: harness.Clock(), Member: term.Member, Fence: term.FencingToken().Number}
		over := ctx.Err() != nil
		if over {
			e.At = harness.Clock() // the process may have been paused since it read the clock
		}
		if time.Duration(e.At-before) > sessionTimeout/2 {
			// The process was paused, so its next write must be rejected.
			e.Kind, e.Canceled = harness.LeaderResumed, over
			if err := term.Check(ctx); err != nil {
				e.Check = err.Error()
			}
			if s.client != nil {
				e.Commit = s.commit(term.Member, generation)
			}
		} else if over {
			break
		}
		s.record(e)
		if over {
			break
		}
		before, generation = e.At, s.generation()
		pause := time.NewTimer(10 * time.Millisecond)
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
		}
	}
	time.Sleep(time.Duration(s.slow.Swap(0)))
	s.record(harness.Entry{Kind: harness.TermEnded, At: harness.Clock(), Member: term.Member, Fence: term.FencingToken().Number})
	<-ctx.Done()
	return nil
}

func (s *child) generation() int32 {
	if s.client == nil {
		return 0
	}
	_, generation := s.client.GroupMetadata()
	return generation
}

// commit commits with a stale member ID and generation, and returns the response code.
func (s *child) commit(id string, generation int32) string {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = s.cfg.Group
	req.MemberID = id
	req.Generation = generation
	topic, partition := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
	topic.Topic = s.cfg.Topic
	topic.Partitions = append(topic.Partitions, partition)
	req.Topics = append(req.Topics, topic)
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	// Use the topic name, as before Kafka 4.1. For an unknown topic ID the broker would return an
	// error without checking the member.
	client, err := kgo.NewClient(kgo.SeedBrokers(s.cfg.Seeds...), kgo.Dialer(proxyDialer(s.cfg.Proxy)), kgo.MaxVersions(kversion.V3_8_0()))
	if err != nil {
		return err.Error()
	}
	defer client.Close()
	resp, err := req.RequestWith(ctx, client)
	if err == nil && len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
		err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	}
	if err == nil {
		return "accepted"
	}
	var code *kerr.Error
	if errors.As(err, &code) {
		return code.Message
	}
	return err.Error()
}

func (s *child) event(e member.Event) {
	if e.Kind == member.EventAssigned {
		s.assigned.Store(&e)
	}
	told := harness.Entry{Kind: harness.MemberEvent, At: harness.Clock(), Member: e.Member, Generation: e.Generation, Event: string(e.Kind)}
	if e.Err != nil {
		told.Err = e.Err.Error()
	}
	s.record(told)
}

// record sends an entry to the ledger, and reports whether the ledger rejected it.
func (s *child) record(e harness.Entry) (rejected bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e.Process = s.cfg.Process
	if e.At == 0 {
		e.At = harness.Clock()
	}
	if s.out.Encode(e) != nil || s.in.Decode(&rejected) != nil {
		os.Exit(1) // the test exited
	}
	return rejected
}

package members

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

var errBadRecord = errors.New("bad record")

// A process is one copy of the job.
type process struct {
	*member.Member
	w          *world
	link       *greynet.Link
	stopRun    context.CancelCauseFunc
	running    sync.WaitGroup
	crashed    atomic.Bool
	delayJoins atomic.Bool

	created time.Time

	onHandle atomic.Pointer[func(context.Context)] // called with the handler's context

	mu        sync.Mutex
	snapshots []snapshotRequest
}

// A snapshotRequest is the first request of a round, as it has arrived at the coordinator. The owner of a
// partition 0 sends the same request once a minute, to find former retry topics.
type snapshotRequest struct {
	at       time.Time
	ownsWork bool // the member has queued records that the job owes
}

// newProcess creates a member, which does not run yet.
func (w *world) newProcess(configure func(*member.Config)) *process {
	p := &process{w: w, link: w.cluster.NewLink(w.t), stopRun: func(error) {}}
	p.link.SetLatency(w.job.Latency, w.job.Latency)
	cfg := w.config()
	cfg.Client = append(cfg.Client, kgo.Dialer(p.link.Dial))
	if configure != nil {
		configure(&cfg)
	}
	p.created = time.Now()
	var err error
	p.Member, err = member.New(cfg)
	w.must(err)
	p.link.OnRequest(p.noteRequest)
	w.t.Cleanup(p.exit)
	return p
}

func (w *world) config() member.Config {
	cfg := member.Config{Group: group, Topics: w.topics, Client: w.cluster.Client(kgo.MetadataMaxAge(10 * time.Second))}
	cfg.Logger = slog.New(slog.DiscardHandler)
	if w.job.Patterns {
		cfg.Topics = []string{"^orders"}
		cfg.Client = append(cfg.Client, kgo.ConsumeRegex())
	}
	isolation := kgo.ReadUncommitted()
	if w.job.ReadCommitted {
		isolation = kgo.ReadCommitted()
	}
	cfg.Client = append(cfg.Client, kgo.FetchIsolationLevel(isolation))
	if w.job.Log == startAtEnd {
		cfg.Client = append(cfg.Client, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))
	}
	if w.job.KIP848 {
		cfg.GroupProtocol = member.ConsumerProtocol
	}
	if w.job.Eager {
		cfg.Protocols = []member.Protocol{{Assignor: assign.Range()}}
	}
	switch w.job.Handler {
	case byKey:
		cfg.Order = member.ByKey
	case skipping:
		cfg.OnFailure = decide(member.Skip)
	case deadLetters:
		cfg.OnFailure = member.DeadLetterPermanent
		cfg.DeadLetterTopic = deadTopic
		cfg.ReplayTopic = "replays" // which does not exist
	case retryTopics:
		cfg.Attempts = 1
		cfg.RetryDelays = []time.Duration{time.Hour}
	}
	return cfg
}

func decide(d member.Decision) func(context.Context, member.Failure) member.Decision {
	return func(context.Context, member.Failure) member.Decision { return d }
}

// withholding returns an assignor that leaves partition 0 unassigned while withhold is true.
func withholding(withhold *atomic.Bool) assign.Assignor {
	return assign.Partial(assign.New("withholding", func(g assign.Group) (assign.Plan, error) {
		plan := assign.NewPlan(g)
		members := plan.Assignment.Members()
		for _, t := range g.Topics {
			for number := range t.Partitions {
				if number > 0 || !withhold.Load() {
					plan.Give(members[int(number)%len(members)], t.Name, number)
				}
			}
		}
		return plan, nil
	}))
}

// run starts the job's handler.
func (p *process) run() {
	var ctx context.Context
	ctx, p.stopRun = context.WithCancelCause(context.Background())
	p.running.Go(func() {
		switch p.w.job.Handler {
		case stateful:
			_ = p.RunPartitions(ctx, func(context.Context, member.Partition) (member.PartitionHandler, error) {
				return partitionHandler{p}, nil
			})
		case transacted:
			_ = transact.Run(ctx, p.Member, func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
				return []*kgo.Record{{Topic: outTopic, Value: r.Value}}, p.handle(ctx, r)
			})
		case batch:
			_ = p.Run(ctx, p.handleAll)
		case sink:
			_ = p.Run(ctx, member.Sink(member.SinkConfig{MaxRecords: 100}, p.handleAll))
		default:
			_ = p.Run(ctx, member.Each(p.handle))
		}
	})
}

func (p *process) handle(ctx context.Context, r *kgo.Record) error {
	time.Sleep(p.w.job.PerRecord)
	if err := p.accept(ctx, r); err != nil {
		return err
	}
	if r.Offset%10 != 9 {
		return nil
	}
	switch p.w.job.Handler {
	case skipping, deadLetters:
		return member.Permanent(errBadRecord)
	case retryTopics:
		return errBadRecord
	}
	return nil
}

func (p *process) handleAll(ctx context.Context, records []*kgo.Record) error {
	time.Sleep(10 * p.w.job.PerRecord)
	for _, r := range records {
		if err := p.accept(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

func (p *process) accept(ctx context.Context, r *kgo.Record) error {
	if f := p.onHandle.Load(); f != nil {
		(*f)(ctx)
	}
	if p.w.failing {
		return member.Permanent(errBadRecord)
	}
	if !p.crashed.Load() {
		p.w.finish(r)
	}
	return nil
}

type partitionHandler struct{ *process }

func (h partitionHandler) Start(context.Context, member.FencingToken) (int64, error) {
	if !h.w.rewinds {
		return member.Committed, nil
	}
	time.Sleep(5 * time.Second)
	return 0, nil
}

func (h partitionHandler) Handle(ctx context.Context, records []*kgo.Record) error {
	return h.handleAll(ctx, records)
}

func (partitionHandler) Close(context.Context, error) error { return nil }

func (p *process) crash() {
	p.crashed.Store(true)
	p.link.Close()
	p.stopRun(nil)
}

func (p *process) exit() {
	_ = p.Close(context.Background()) // some events make the last commit fail
	p.stopRun(nil)
	p.running.Wait()
}

func (p *process) noteRequest(c *greynet.Conn, key kmsg.Key) {
	if key == kmsg.JoinGroup && p.delayJoins.Load() {
		time.Sleep(3 * time.Second)
	}
	if key != kmsg.OffsetFetch {
		return
	}
	groups := c.Request().(*kmsg.OffsetFetchRequest).Groups
	fetchesAll := len(groups) == 1 && groups[0].Group == group && groups[0].Topics == nil
	if !fetchesAll {
		return
	}
	seen := snapshotRequest{at: time.Now(), ownsWork: p.ownsWork()}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.snapshots = append(p.snapshots, seen)
}

func (p *process) ownsWork() bool {
	owned := p.Partitions()
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	for _, status := range owned {
		for _, r := range p.w.owed {
			if status.Queued > 0 && r.Topic == status.Topic && r.Partition == status.Partition && r.Offset >= status.Position {
				return true
			}
		}
	}
	return false
}

// retryTopicSearches returns how often the member may have searched for former retry topics.
func (p *process) retryTopicSearches() int {
	return 1 + int(time.Since(p.created).Minutes())
}

// checkRequests checks the limits on the rounds of requests. whileListing is how many may be needed to list the ends.
func (p *process) checkRequests(whileListing int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	needless, early := 0, 0
	var previous time.Time
	for _, s := range p.snapshots {
		if s.ownsWork {
			needless++
		}
		if s.at.Sub(previous) < time.Second {
			early++
		} else {
			previous = s.at
		}
	}
	others := p.retryTopicSearches()
	if p.w.job.Log == startAtEnd {
		others += 2 // the member checks whether its group is new, and whether it has come from another cluster
	}
	if early > others {
		p.w.t.Errorf("got %d rounds of requests within a second of another, want at most %d", early, others)
	}
	// A round may have been ordered just before each rebalance.
	if allowed := whileListing + 2*p.w.job.Copies; needless > allowed {
		p.w.t.Errorf("got %d rounds of requests while the member's own partitions lag, want at most %d", needless, allowed)
	}
}

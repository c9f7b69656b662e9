//go:build seeded

package simulate

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A consumer is one side of the differential simulation. It consumes on a host until ctx is canceled, and then
// shuts down gracefully.
type consumer func(ctx context.Context, r *comparedRun, h *Host, opts []kgo.Opt)

// runMember is a Member in the drawn configuration, with the checks of terms and ownership.
func runMember(ctx context.Context, r *comparedRun, h *Host, opts []kgo.Opt) {
	cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: opts, HandOver: r.handOver, AutoBalance: r.autoBalance}
	cfg.Logger = silent
	cfg.OnEvent = func(e member.Event) { r.t.Logf("%s: %s", h.Name, describe(e)) }
	if r.kip848 {
		cfg.GroupProtocol = member.ConsumerProtocol
	}
	if r.lead {
		cfg.Lead = h.leads(nil)
	}
	m, err := member.New(cfg)
	if err != nil {
		r.t.Errorf("%s: %v", h.Name, err)
		return
	}
	err = m.RunUntil(ctx, h.styled(Each, "g", r.handle))
	if r.t.Logf("%s: RunUntil returned %v", h.Name, err); ctx.Err() == nil {
		r.t.Errorf("RunUntil of %s returned %v, want it to run until it is stopped", h.Name, err)
	}
}

// runKgo is an at-least-once poll loop as kgo's documentation recommends it. Like a Member, it handles partitions
// concurrently, and commits handled records periodically, on revocation and on shutdown.
func runKgo(ctx context.Context, r *comparedRun, h *Host, opts []kgo.Opt) {
	log := func(what string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			r.t.Logf("%s: %s %v", h.Name, what, partitions)
		}
	}
	opts = append(opts,
		kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.AutoCommitMarks(), kgo.BlockRebalanceOnPoll(),
		kgo.RebalanceTimeout(r.rebalance), kgo.FetchMaxWait(memberFetchMaxWait),
		kgo.OnPartitionsAssigned(log("assigned")), kgo.OnPartitionsLost(log("lost")), // the default OnPartitionsRevoked commits
	)
	if r.kip848 {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	client, err := kgo.NewClient(opts...)
	if err != nil {
		r.t.Errorf("%s: %v", h.Name, err)
		return
	}
	defer client.CloseAllowingRebalance()
	for ctx.Err() == nil {
		var handlers sync.WaitGroup
		client.PollFetches(ctx).EachPartition(func(p kgo.FetchTopicPartition) {
			if p.Err != nil && ctx.Err() == nil {
				r.t.Logf("%s: %v", h.Name, p.Err)
			}
			handlers.Go(func() {
				for i := 0; i < len(p.Records) && ctx.Err() == nil && r.handle(h.alive, p.Records[i:i+1]) == nil; i++ {
					r.c.ledger.handled("g", p.Records[i:i+1])
					client.MarkCommitRecords(p.Records[i])
				}
			})
		})
		handlers.Wait()
		client.AllowRebalance()
	}
}

package commit

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

// counterBits is the part of an owner's token that counts owners within one generation. A static member's
// replacement keeps the generation.
const counterBits = 20

// A claim is a pending call of Claim. The turn guards its results.
type claim struct {
	partition Partition
	done      bool
	token     int64
	err       error
}

// Claim returns a fencing token that is higher than that of every earlier owner of the partition, once it
// is stored in the partition's commit metadata. The coordinator accepts that commit only from a current
// member. Concurrent calls share one request.
//
// The token is the stored one plus 1, but at least the generation shifted by counterBits. So it also
// increases after a client that does not store tokens has owned the partition in an earlier generation.
func (c *Committer) Claim(ctx context.Context, p Partition) (token int64, err error) {
	var deferred deferrals
	for {
		token, err = c.claimOnce(ctx, p)
		if wait, ok := deferred.next(err, c.settings.Session); ok && xsync.Sleep(ctx, wait) {
			continue
		}
		// A shared request is also canceled when another partition is revoked or lost.
		if !errors.Is(err, context.Canceled) || ctx.Err() != nil || c.client.Context().Err() != nil {
			return token, err
		}
	}
}

func (c *Committer) claimOnce(ctx context.Context, p Partition) (token int64, err error) {
	own := &claim{partition: p}
	c.mu.Lock()
	c.claims = append(c.claims, own)
	c.mu.Unlock()
	if !c.turn.LockContext(ctx) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.claims = slices.DeleteFunc(c.claims, func(other *claim) bool { return other == own })
		return 0, context.Cause(ctx)
	}
	defer c.turn.Unlock()
	if !own.done {
		c.mu.Lock()
		claims := c.claims
		c.claims = nil
		c.mu.Unlock()
		c.commitClaims(ctx, claims)
	}
	return own.token, own.err
}

// commitClaims completes the claims. The caller holds the turn.
func (c *Committer) commitClaims(ctx context.Context, claims []*claim) {
	ctx, cancel := context.WithTimeout(ctx, c.settings.Session)
	defer cancel()
	ctx, cancel = c.cancelable(ctx)
	defer cancel()

	var parts []Partition
	for _, claim := range claims {
		claim.partition.SetUnknown(false) // no record may ever arrive to clear it
		parts = append(parts, claim.partition)
	}
	err := c.readTokens(ctx, parts)
	_, generation := c.client.GroupMetadata()
	if c.cfg.Classic { // a failover can discard a generation until its SyncGroup
		c.mu.Lock()
		generation = c.synced.generation
		c.mu.Unlock()
	}
	offsets := make(map[Partition]kgo.EpochOffset)
	for _, claim := range claims {
		p, o := claim.partition, claim.partition.Offsets()
		if o.Position.Offset < 0 {
			o.Position = o.Committed
		}
		switch stored, known := c.owners[p]; {
		case err != nil:
		case !known:
			claim.err = errors.New("the coordinator rejected the request for the partition's committed offset; grant the principal DESCRIBE on the group and the topic")
		case !o.committable() || o.Position.Offset < 0:
			claim.err = errors.New("the partition has no offset to commit")
		default:
			claim.token = max(stored+1, int64(generation)<<counterBits)
			c.owners[p], offsets[p] = claim.token, o.Position
		}
	}
	if err == nil {
		err = c.commitLocked(ctx, parts, func(p Partition) (kgo.EpochOffset, bool) {
			offset, claimed := offsets[p]
			return offset, claimed
		})
	}
	for _, claim := range claims {
		claim.done, claim.err = true, cmp.Or(claim.err, err)
	}
}

package commit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/membership"
)

// counterBits is the shift of the generation in a token. Members that do not use the clock count the owners
// within one generation in these bits.
const counterBits = 20

// nextOwnerToken returns the token that follows the stored one, which makes it independent of clocks. The time
// covers a stored token that was deleted or overwritten. In microseconds it exceeds any shifted generation in
// practice, and is exact as a float64 until the year 2255.
func nextOwnerToken(stored int64, generation int32, now time.Time) int64 {
	return max(stored+1, int64(generation)<<counterBits, now.UnixMicro())
}

// A StaleTokenError is the result of member.StaleToken.
type StaleTokenError struct{ Stored int64 }

// Error implements error.
func (e *StaleTokenError) Error() string {
	return fmt.Sprintf("the fencing token is stale: the store holds %d", e.Stored)
}

// Exceed makes the partition's next Claim return more than token, unless commit metadata cannot hold that.
func (c *Committer) Exceed(ctx context.Context, p Partition, token int64) {
	if token >= memberbytes.MaxToken || !c.requestMu.LockContext(ctx) {
		return
	}
	defer c.requestMu.Unlock()
	if stored, known := c.owners[p]; known {
		c.owners[p] = max(stored, token)
	}
}

// A claim is a pending call of Claim. requestMu guards its results.
type claim struct {
	partition Partition
	done      bool
	token     int64
	err       error
}

// Claim returns a fencing token that is higher than that of every earlier owner of the partition, once it
// is stored in the partition's commit metadata. The coordinator accepts that commit only from a current
// member. Concurrent calls share one request.
func (c *Committer) Claim(ctx context.Context, p Partition) (token int64, err error) {
	var deferred deferrals
	for {
		token, err = c.claimOnce(ctx, p)
		if wait, ok := deferred.next(err, c.settings.Session); ok && xtime.Sleep(ctx, wait) {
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
	if !c.requestMu.LockContext(ctx) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.claims = slices.DeleteFunc(c.claims, func(other *claim) bool { return other == own })
		return 0, context.Cause(ctx)
	}
	defer c.requestMu.Unlock()
	if !own.done {
		c.mu.Lock()
		claims := c.claims
		c.claims = nil
		c.mu.Unlock()
		c.commitClaims(ctx, claims)
	}
	return own.token, own.err
}

// commitClaims completes the claims. The caller holds requestMu.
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
	if state := c.membership(); state.Protocol != membership.Consumer { // a failover can discard a generation until its SyncGroup
		generation = state.Synced.Generation
	}
	offsets := make(map[Partition]kgo.EpochOffset)
	for _, claim := range claims {
		p := claim.partition
		o := claim.partition.Offsets()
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
			claim.token = nextOwnerToken(stored, generation, time.Now())
			c.owners[p] = claim.token
			offsets[p] = o.Position
		}
	}
	if err == nil {
		err = c.commitLocked(ctx, parts, func(p Partition) (kgo.EpochOffset, bool) {
			offset, claimed := offsets[p]
			return offset, claimed
		})
	}
	for _, claim := range claims {
		claim.done = true
		claim.err = cmp.Or(claim.err, err)
	}
}

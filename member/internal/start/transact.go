package start

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/sideclient"
	"github.com/groupkit/groupkit/member/internal/request"
)

// HasTransacted reports whether the member could use transact.Run, and that has committed offsets for its group.
// It returns false if the request fails.
func (r *Resolver) HasTransacted(ctx context.Context) bool {
	if kgox.IsolationOf(r.client) != kgox.ReadCommitted {
		return false
	}
	client, err := sideclient.New(r.client) // the member's hooks expect requests only for its own group
	if err != nil {
		return false
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, request.ListTimeout)
	defer cancel()
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group = r.channel.Settings().Group + memberbytes.TransactSuffix
	resp, err := req.RequestWith(ctx, client)
	return err == nil && len(resp.Topics) > 0
}

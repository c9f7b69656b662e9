package start

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/sideclient"
	"github.com/groupkit/groupkit/member/internal/request"
)

// HasTransacted reports whether the member could use transact.Run, and that has committed offsets for its group.
// A member that may not read those offsets cannot use transact.Run.
func (r *Resolver) HasTransacted(ctx context.Context) (bool, error) {
	if kgox.IsolationOf(r.client) != kgox.ReadCommitted {
		return false, nil
	}
	client, err := sideclient.New(r.client) // the member's hooks expect requests only for its own group
	if err != nil {
		return false, err
	}
	defer client.Close()
	timeout := request.ListTimeout
	if deadline, ok := ctx.Deadline(); ok { // the final commit follows
		timeout = min(timeout, time.Until(deadline)/3)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group = r.channel.Settings().Group + memberbytes.TransactSuffix
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if errors.Is(err, kerr.GroupIDNotFound) || errors.Is(err, kerr.GroupAuthorizationFailed) {
		return false, nil
	}
	return err == nil && len(resp.Topics) > 0, err
}

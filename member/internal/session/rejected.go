package session

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/request"
)

// classicPollInterval is how often a rejected KIP-848 member checks whether a classic rebalance has completed.
const classicPollInterval = time.Second

// isFailedConversion reports whether err is how Kafka rejects a KIP-848 join if it cannot convert a classic
// group. Kafka returns UNKNOWN_SERVER_ERROR for a group that has not chosen its protocol yet.
func isFailedConversion(err error) bool {
	return errors.Is(err, kerr.GroupIDNotFound) || errors.Is(err, kerr.UnknownServerError)
}

// awaitClassicRebalance blocks while the group is in a classic rebalance, for at most the rebalance timeout.
//
// Each attempt to convert the group fails the pending JoinGroup requests (GroupMetadataManager.convertToConsumerGroup).
// A member that retried every few seconds could keep the rebalance from ever completing.
func (s *Session) awaitClassicRebalance() {
	ctx, cancel := context.WithTimeout(s.ctx, s.settings.Rebalance)
	defer cancel()
	for {
		group, err := request.DescribeGroup(ctx, s.cfg.Channel)
		rebalancing := err == nil && (group.State == "PreparingRebalance" || group.State == "CompletingRebalance")
		if !rebalancing && !kerr.IsRetriable(err) {
			return
		}
		if !xtime.Sleep(ctx, classicPollInterval) {
			return
		}
	}
}

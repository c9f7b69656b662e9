//go:build seeded

package simulate

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// observe records what leaders can know of earlier tokens. Only runs with wrong clocks call it, so that no token is
// excused in others.
func (k *termTokens) observe(e exchange) {
	if e.key() != kmsg.JoinGroup && e.key() != kmsg.OffsetFetch {
		return
	}
	request, response, err := e.decode()
	if err != nil {
		k.t.Fatalf("%s: %v", e.host, err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	switch response := response.(type) {
	case *kmsg.JoinGroupResponse:
		if len(response.Members) > 0 {
			k.reader = e.host
			k.unannounced = k.unannounced || !reportsLatestBase(response)
		}
	case *kmsg.OffsetFetchResponse:
		groups := request.(*kmsg.OffsetFetchRequest).Groups
		fetchesAll := len(groups) == 1 && groups[0].Topics == nil
		if fetchesAll && e.host == k.reader && response.Groups[0].ErrorCode == 0 {
			k.reader = ""
			k.stored = highestToken(response.Groups[0])
		}
	}
}

func reportsLatestBase(joined *kmsg.JoinGroupResponse) bool {
	return slices.ContainsFunc(joined.Members, func(m kmsg.JoinGroupResponseMember) bool {
		var subscription kmsg.ConsumerMemberMetadata
		if err := subscription.ReadFrom(m.ProtocolMetadata); err != nil {
			return false
		}
		base := memberbytes.ParseJoinNote(subscription.UserData).TokenBase
		return base.IsValid() && base.Generation == joined.Generation-1
	})
}

func highestToken(group kmsg.OffsetFetchResponseGroup) (highest int64) {
	for _, topic := range group.Topics {
		for _, partition := range topic.Partitions {
			_, token := memberbytes.OffsetMetadataOf(partition.Metadata).Fence()
			highest = max(highest, token)
		}
	}
	return highest
}

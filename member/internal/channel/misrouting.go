package channel

import (
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// With outdated DNS records, a broker's address can lead to another broker, which rejects every request for the
// coordinator or a partition leader. kgo checks a broker's identity in the handshake (KIP-1242), but not a seed's.
// A check of each new connection would cost a round trip, so the channel checks only after repeated rejections.

const (
	// minRejections is more than an ordinary move of a coordinator or a leader causes.
	minRejections = 5
	// rejectionGap is the longest time between the rejections of one streak. End offsets are requested more often.
	rejectionGap = 30 * time.Second
	// replaceAfter is how long a streak lasts before a connection to an unidentified broker is replaced.
	replaceAfter = 15 * time.Second
)

// An identity says whether a socket leads to the intended broker.
type identity int

const (
	identityUnchecked   identity = iota
	identityUnsupported          // before Kafka 4.4
	identityRight
	identityWrong
)

// routing is what responses have shown about the far end of one socket.
type routing struct {
	socket   *net.Conn
	identity identity
	streak   streak
}

// A streak is a series of rejections without an accepted request.
type streak struct {
	rejections  int
	first, last time.Time
}

func (s *streak) add(now time.Time) {
	if now.Sub(s.last) > rejectionGap {
		*s = streak{first: now}
	}
	s.rejections++
	s.last = now
}

// checkRouting takes each response, and reconnects if they come from the wrong broker. The caller holds inUse.
func (bc *brokerConn) checkRouting(resp kmsg.Response) {
	r := &bc.routing
	if r.socket != bc.socket() {
		*r = routing{socket: bc.socket()}
	}
	rejected, needsRole := rejectsRole(resp)
	if !needsRole {
		return
	}
	if !rejected {
		r.streak = streak{}
		return
	}
	r.streak.add(time.Now())
	if r.streak.rejections < minRejections {
		return
	}

	if r.identity == identityUnchecked {
		r.identity = bc.identify()
	}
	switch {
	case r.identity == identityWrong:
		_ = (*r.socket).Close() // the next request reconnects
	case r.identity != identityRight && time.Since(r.streak.first) >= replaceAfter:
		r.streak = streak{}
		xsync.Signal(bc.client.Load().suspect)
	}
}

// identify asks the broker whether it is the intended one (KIP-1242).
func (bc *brokerConn) identify() identity {
	const nodeIDSince = 5
	cluster := kgox.ClusterID(bc.channel.client)
	if cluster == "" {
		return identityUnchecked
	}
	req := kgox.VersionsRequest(bc.channel.client)
	req.ClusterID = &cluster
	req.NodeID = bc.broker.ID
	resp, err := bc.client.Load().request(req)
	if err != nil {
		return identityUnchecked
	}
	switch code := resp.(*kmsg.ApiVersionsResponse).ErrorCode; {
	case code == kerr.RebootstrapRequired.Code:
		return identityWrong
	case code == 0 && resp.GetVersion() >= nodeIDSince:
		return identityRight
	}
	return identityUnsupported
}

// rejectsRole reports whether a broker has responded that it is not the coordinator, or leads none of the partitions.
// needsRole is false for a response that any broker could have sent.
func rejectsRole(resp kmsg.Response) (rejected, needsRole bool) {
	offsets, isOffsets := resp.(*kmsg.ListOffsetsResponse)
	if !isOffsets {
		code, needsRole := coordinatorCode(resp)
		return code == kerr.NotCoordinator.Code, needsRole
	}
	for _, topic := range offsets.Topics {
		for _, partition := range topic.Partitions {
			switch partition.ErrorCode {
			case 0:
				return false, true
			case kerr.NotLeaderForPartition.Code:
				rejected = true
			}
		}
	}
	return rejected, rejected
}

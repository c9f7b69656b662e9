package inspect

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/xtime"
)

const (
	// fetchSilence is how long a voter may go without fetching from the active controller before it
	// counts as down. A follower fetches at least every 500 ms, and starts an election after 2 s
	// without a response (controller.quorum.fetch.timeout.ms).
	fetchSilence = 2 * time.Second
	// fetchPause is the interval at which the fetch times are polled.
	fetchPause = 200 * time.Millisecond
	// fetchesOfALiveVoter is how often a voter's fetch time must advance. It can advance once after the
	// voter has exited, because the controller holds a fetch until it has records or times out.
	fetchesOfALiveVoter = 2
)

// A voterState is what the polls show about a voter. The zero value is a voter without a fetch time.
type voterState int

const (
	voterUnconfirmed voterState = iota + 1 // it fetched recently, but may have exited since
	voterUp
	voterDown
)

// votersFrom decides which voters are up. A combined node can vote while its broker is fenced, as during
// startup, so its broker decides only if the fetch times do not.
func votersFrom(quorum *rpc.QuorumPartition, brokers []predict.Broker, followers map[int32]voterState) []predict.Voter {
	voters := make([]predict.Voter, 0, len(quorum.CurrentVoters))
	for _, v := range quorum.CurrentVoters {
		voter := predict.Voter{ID: v.ReplicaID}
		switch {
		case voter.ID == quorum.LeaderID, followers[voter.ID] == voterUp:
		case followers[voter.ID] == voterDown, isBrokerDown(brokers, voter.ID):
			voter.Down = true
		}
		voters = append(voters, voter)
	}
	slices.SortFunc(voters, func(a, b predict.Voter) int { return int(a.ID) - int(b.ID) })
	return voters
}

func isBrokerDown(brokers []predict.Broker, id int32) bool {
	return slices.ContainsFunc(brokers, func(b predict.Broker) bool { return b.ID == id && b.Down })
}

// checkFollowers polls the quorum until each follower is seen to be up or down, or time runs out. It also returns
// the last active controller that it saw. The fetch times come from that controller's clock, so the latest of them
// serves as the current time.
func (in *Inspector) checkFollowers(ctx context.Context, servers []kmsg.MetadataResponseBroker, quorum *rpc.QuorumPartition) (states map[int32]voterState, leader int32) {
	states = map[int32]voterState{}
	fetches := map[int32]int{} // of the unconfirmed followers
	for _, v := range quorum.CurrentVoters {
		silence, known := quorum.Silence(v.ReplicaID)
		switch {
		case v.ReplicaID == quorum.LeaderID, !known:
		case silence > fetchSilence.Milliseconds():
			states[v.ReplicaID] = voterDown
		default:
			states[v.ReplicaID] = voterUnconfirmed
			fetches[v.ReplicaID] = 0
		}
	}
	if quorum.LeaderID < 0 {
		return states, quorum.LeaderID
	}
	ctx, cancel := context.WithTimeout(ctx, 2*fetchSilence)
	defer cancel()
	for len(fetches) > 0 && xtime.Sleep(ctx, fetchPause) {
		later, err := in.cluster.DescribeQuorum(ctx, servers)
		states[quorum.LeaderID] = voterUnconfirmed // it may have exited, unless it has responded
		if err != nil || later.LeaderID < 0 || later.LeaderEpoch < quorum.LeaderEpoch {
			continue // retry until the timeout
		}
		states[later.LeaderID] = voterUp
		if later.LeaderID != quorum.LeaderID {
			fetches[quorum.LeaderID] = 0
		}
		for id := range fetches {
			hasSameClock := later.LeaderEpoch == quorum.LeaderEpoch
			if hasSameClock && later.Fetched(id) > quorum.Fetched(id) {
				fetches[id]++
			}
			silence, known := later.Silence(id)
			switch {
			case id == later.LeaderID, fetches[id] == fetchesOfALiveVoter:
				states[id] = voterUp
				delete(fetches, id)
			case known && silence > fetchSilence.Milliseconds():
				states[id] = voterDown
				delete(fetches, id)
			}
		}
		quorum = later
	}
	return states, quorum.LeaderID
}

// observersFrom returns the non-voting controllers: quorum observers that are not brokers.
func observersFrom(quorum *rpc.QuorumPartition, brokers []predict.Broker) []int32 {
	var ids []int32
	for _, o := range quorum.Observers {
		if !slices.ContainsFunc(brokers, func(b predict.Broker) bool { return b.ID == o.ReplicaID }) {
			ids = append(ids, o.ReplicaID)
		}
	}
	slices.Sort(ids)
	return ids
}

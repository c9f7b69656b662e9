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
	// voterSilence is how long a voter may go without fetching from the active controller
	// before it counts as down.
	voterSilence = 10 * time.Second
	// fetchSilence is the same limit for a voter whose broker is fenced. A follower fetches at
	// least every 500 ms, and starts an election after 2 s without a response
	// (controller.quorum.fetch.timeout.ms).
	fetchSilence = 2 * time.Second
	// fetchPause is the poll interval for such a voter.
	fetchPause = 200 * time.Millisecond
)

// votersFrom decides from the last fetch times which voters are up. The times come from the active
// controller's clock, so the latest of them serves as the current time.
//
// A combined node can vote while its broker is fenced, as during startup or while its heartbeats
// fail. But it may also have died right after a recent fetch, so it counts as up only if it is in
// fetchedAgain.
func votersFrom(quorum *rpc.QuorumPartition, brokers []predict.Broker, fetchedAgain map[int32]bool) []predict.Voter {
	voters := make([]predict.Voter, 0, len(quorum.CurrentVoters))
	for _, v := range quorum.CurrentVoters {
		voter := predict.Voter{ID: v.ReplicaID}
		switch {
		case voter.ID == quorum.LeaderID:
		case isBrokerDown(brokers, voter.ID):
			voter.Down = !fetchedAgain[voter.ID]
		default:
			silence, known := quorum.Silence(voter.ID)
			voter.Down = known && silence > voterSilence.Milliseconds()
		}
		voters = append(voters, voter)
	}
	slices.SortFunc(voters, func(a, b predict.Voter) int { return int(a.ID) - int(b.ID) })
	return voters
}

// doubtfulVoters returns the last fetch times of the followers that fetched recently, although their
// brokers are fenced.
func doubtfulVoters(quorum *rpc.QuorumPartition, brokers []predict.Broker) map[int32]int64 {
	lastFetch := map[int32]int64{}
	for _, v := range quorum.CurrentVoters {
		silence, known := quorum.Silence(v.ReplicaID)
		isRecent := known && silence <= fetchSilence.Milliseconds()
		if isRecent && v.ReplicaID != quorum.LeaderID && isBrokerDown(brokers, v.ReplicaID) {
			lastFetch[v.ReplicaID] = v.LastFetchTimestamp
		}
	}
	return lastFetch
}

func isBrokerDown(brokers []predict.Broker, id int32) bool {
	return slices.ContainsFunc(brokers, func(b predict.Broker) bool { return b.ID == id && b.Down })
}

// awaitFetches polls the quorum until each voter in first has fetched again or exceeded
// fetchSilence, and returns those that fetched. first has their last known fetch times.
func (in *Inspector) awaitFetches(ctx context.Context, servers []kmsg.MetadataResponseBroker, epoch int32, first map[int32]int64) map[int32]bool {
	alive := map[int32]bool{}
	ctx, cancel := context.WithTimeout(ctx, 2*fetchSilence)
	defer cancel()
	for len(first) > 0 && xtime.Sleep(ctx, fetchPause) {
		quorum, err := in.cluster.DescribeQuorum(ctx, servers)
		if err != nil {
			continue // retry until the timeout
		}
		for id, was := range first {
			silence, known := quorum.Silence(id)
			switch {
			case id == quorum.LeaderID, known && quorum.LeaderEpoch == epoch && quorum.Fetched(id) > was:
				alive[id] = true
				delete(first, id)
			case known && silence > fetchSilence.Milliseconds():
				delete(first, id)
			case quorum.LeaderEpoch != epoch: // a new controller has a different clock
				first[id] = quorum.Fetched(id)
			}
		}
		epoch = quorum.LeaderEpoch
	}
	return alive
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

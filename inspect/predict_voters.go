package inspect

import (
	"context"
	"fmt"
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

// A followerState is what the polls show about a voter or a broker, which both fetch the metadata log. The zero
// value is a node without a fetch time.
type followerState int

const (
	followerUnconfirmed followerState = iota + 1 // it fetched recently, but is behind, or may have exited since
	followerUp
	followerDown
)

// votersFrom decides which voters are up. A combined node also votes while it starts or shuts down. Its broker
// is then fenced or in no ISR, so the vote is unconfirmed.
func votersFrom(f *electionFacts) []predict.Voter {
	live := rpc.NodesOf(f.live)
	voters := make([]predict.Voter, 0, len(f.quorum.CurrentVoters))
	for _, v := range f.quorum.CurrentVoters {
		voter := predict.Voter{ID: v.ReplicaID, Replaced: isReplaced(f.quorum, v)}
		state := f.followers[voter.ID]
		isFenced := isBrokerDown(f.brokers, voter.ID)
		isSeen := voter.ID == f.quorum.LeaderID || state == followerUp
		switch {
		case voter.Replaced:
			voter.Down = true
		case !isSeen && (state == followerDown || isFenced):
			voter.Down = true
		case isFenced, slices.Contains(f.outOfSync, voter.ID):
			voter.Unconfirmed = true
		case !isSeen:
			voter.Unconfirmed = !slices.Contains(live, voter.ID) // without fetch times, only its broker shows it
		}
		voters = append(voters, voter)
	}
	slices.SortFunc(voters, func(a, b predict.Voter) int { return int(a.ID) - int(b.ID) })
	return voters
}

// isReplaced reports whether a voter has stopped fetching, and its node has since fetched with another directory.
// The node then only observes, because a vote belongs to a directory (KIP-853).
func isReplaced(quorum *rpc.QuorumPartition, voter rpc.QuorumReplica) bool {
	if voter.ReplicaID == quorum.LeaderID || directoryID(voter.ReplicaDirectoryID) == nil {
		return false
	}
	latest := quorum.Latest(voter.ReplicaID)
	hasOtherDirectory := latest.LastFetchTimestamp >= 0 && latest.ReplicaDirectoryID != voter.ReplicaDirectoryID
	silence, _ := quorum.Silence(voter)
	return hasOtherDirectory && silence > fetchSilence.Milliseconds()
}

// replacedVoters returns a warning for each voter that [isReplaced].
func replacedVoters(quorum *rpc.QuorumPartition) []Problem {
	var warnings []Problem
	for _, v := range quorum.CurrentVoters {
		if !isReplaced(quorum, v) {
			continue
		}
		warnings = append(warnings, Problem{
			Code: CodeVoterReplaced, Target: fmt.Sprintf("node %d", v.ReplicaID),
			Message: fmt.Sprintf("node %[1]d has a new disk, so it does not vote, even after a restart; run kafka-metadata-quorum.sh with 'remove-controller --controller-id %[1]d --controller-directory-id %[2]s', and then with 'add-controller' and that node's properties file as --command-config",
				v.ReplicaID, *directoryID(v.ReplicaDirectoryID)),
		})
	}
	return warnings
}

func isBrokerDown(brokers []predict.Broker, id int32) bool {
	return slices.ContainsFunc(brokers, func(b predict.Broker) bool { return b.ID == id && b.Down })
}

// followersOf returns the nodes that must fetch the metadata log: the voters and, unless the response lists none
// of them as an observer, the live brokers.
func followersOf(quorum *rpc.QuorumPartition, live []int32) []int32 {
	var nodes []int32
	for _, v := range quorum.CurrentVoters {
		nodes = append(nodes, v.ReplicaID)
	}
	if slices.ContainsFunc(quorum.Observers, func(o rpc.QuorumReplica) bool { return slices.Contains(live, o.ReplicaID) }) {
		nodes = append(nodes, live...)
	}
	return nodes
}

// checkFollowers polls the quorum until each follower is seen to be up or down, or time runs out. It also returns
// the last active controller that it saw. The fetch times come from that controller's clock, so the latest of them
// serves as the current time.
func (in *Inspector) checkFollowers(ctx context.Context, servers []kmsg.MetadataResponseBroker, quorum *rpc.QuorumPartition) (states map[int32]followerState, leader int32) {
	states = map[int32]followerState{}
	fetches := map[int32]int{} // of the unconfirmed followers
	for _, id := range followersOf(quorum, rpc.NodesOf(servers)) {
		silence, known := quorum.Silence(quorum.Latest(id))
		switch {
		case id == quorum.LeaderID, !known:
		case silence > fetchSilence.Milliseconds():
			states[id] = followerDown
		default:
			states[id] = followerUnconfirmed
			fetches[id] = 0
		}
	}
	if quorum.LeaderID < 0 {
		return states, quorum.LeaderID
	}
	// A voter that is far behind fetches too, but a majority that needs it cannot commit.
	committed := quorum.HighWatermark
	ctx, cancel := context.WithTimeout(ctx, 2*fetchSilence)
	defer cancel()
	for len(fetches) > 0 && xtime.Sleep(ctx, fetchPause) {
		later, err := in.cluster.DescribeQuorum(ctx, servers)
		states[quorum.LeaderID] = followerUnconfirmed // it may have exited, unless it has responded
		if err != nil || later.LeaderID < 0 || later.LeaderEpoch < quorum.LeaderEpoch {
			continue // retry until the timeout
		}
		states[later.LeaderID] = followerUp
		if later.LeaderID != quorum.LeaderID {
			fetches[quorum.LeaderID] = 0
		}
		for id := range fetches {
			replica := later.Latest(id)
			hasSameClock := later.LeaderEpoch == quorum.LeaderEpoch
			if hasSameClock && replica.LastFetchTimestamp > quorum.Latest(id).LastFetchTimestamp {
				fetches[id]++
			}
			keepsUp := fetches[id] >= fetchesOfALiveVoter && replica.LogEndOffset >= committed
			silence, known := later.Silence(replica)
			switch {
			case id == later.LeaderID, keepsUp:
				states[id] = followerUp
				delete(fetches, id)
			case known && silence > fetchSilence.Milliseconds():
				states[id] = followerDown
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

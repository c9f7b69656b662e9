package act

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/exchange"
	"github.com/groupkit/groupkit/inspect/predict"
)

// problem returns why the election was or would be rejected, and false if it
// succeeds.
func (e Election) problem(kind Kind) (inspect.Problem, bool) {
	p := inspect.Problem{Code: inspect.Code(e.Result), Target: e.String()}
	switch e.Result {
	case predict.ElectionDone, predict.ElectionNotNeeded:
		return p, false
	case predict.ElectionUnknownPartition:
		p.Code = inspect.CodeTopicNotFound
		p.Message = fmt.Sprintf("partition %s does not exist, or DESCRIBE on the topic is denied; check the topic name and the partition number", e)
		if e.Partition == predict.AllPartitions {
			p.Target = e.Topic
			p.Message = fmt.Sprintf("the topic %q does not exist on this cluster, or DESCRIBE on it is denied; check its name", e.Topic)
		}
	case predict.ElectionPreferredUnavailable:
		p.Message = fmt.Sprintf("%s stays with %s: its preferred replica is down or out of sync", e, leaderName(e.From))
		if e.From == nil {
			p.Message = fmt.Sprintf("%s stays without a leader: no in-sync or eligible replica is up", e)
		}
	case predict.ElectionNobodyEligible:
		p.Message = fmt.Sprintf("%s stays without a leader: all of its replicas are down", e)
	case predict.ElectionNoController:
		p.Message = fmt.Sprintf("no leader can be elected for %s: the controller quorum has no majority", e)
	default:
		p.Message = fmt.Sprintf("the controller rejected the %v election of %s: %s", kind, e, e.Result)
	}
	return p, true
}

// String returns topic-partition.
func (e Election) String() string { return fmt.Sprintf("%s-%d", e.Topic, e.Partition) }

func leaderName(leader *int32) string {
	if leader == nil {
		return "nobody"
	}
	return fmt.Sprintf("broker %d", *leader)
}

// fewOf names the first partition and counts the rest.
func fewOf(rows []*Election) string {
	if len(rows) == 1 {
		return rows[0].String()
	}
	return fmt.Sprintf("%s and %d more", rows[0], len(rows)-1)
}

// missingFromResponse reports partitions that the controller's response omits.
func missingFromResponse(kind Kind, rows []*Election) inspect.Problem {
	return inspect.Problem{
		Code: inspect.CodeRequestFailed, Target: rows[0].String(),
		Message: fmt.Sprintf("the controller's response omits the %v election of %s, so its outcome is unknown; check the partition leaders", kind, fewOf(rows)),
	}
}

// problemOf reports the failure of a whole request.
func problemOf(err error, doing string) inspect.Problem {
	p := inspect.Problem{Code: inspect.CodeRequestFailed, Target: "cluster", Cause: err}
	var network net.Error
	kafka, isKafka := errors.AsType[*kerr.Error](err)
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		p.Code = inspect.CodeNotAuthorized
		p.Message = fmt.Sprintf("cannot %s: not authorized; requires the ACL ALTER on the cluster", doing)
	case isKafka:
		p.Code = inspect.Code(kafka.Message)
		p.Message = fmt.Sprintf("cannot %s: %s (%s)", doing, kafka.Message, kafka.Description)
	case errors.Is(err, context.Canceled):
		p.Code = inspect.CodeCanceled
		p.Message = fmt.Sprintf("cannot %s: canceled; the election may still have run", doing)
	case errors.Is(err, context.DeadlineExceeded):
		p.Code = inspect.CodeTimeout
		p.Message = fmt.Sprintf("cannot %s: the controller did not respond before the timeout; the election may still have run", doing)
	case errors.As(err, &network), kgo.IsRetryableBrokerErr(err):
		p.Code = inspect.CodeUnreachable
		p.Message = fmt.Sprintf("cannot %s: the controller, or the broker that forwards the request, cannot be reached or disconnected before responding; the election may still have run: check the partition leaders (%v)", doing, err)
	case exchange.IsUnreadable(err):
		p.Message = fmt.Sprintf("cannot %s: the response is malformed; the election may still have run: check the partition leaders (%v)", doing, err)
	default:
		p.Message = fmt.Sprintf("cannot %s: %v; the outcome is unknown: check the partition leaders", doing, err)
	}
	return p
}

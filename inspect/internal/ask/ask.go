package ask

import (
	"context"
	"errors"
	"net"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/exchange"
	"github.com/groupkit/groupkit/inspect/problem"
)

var errAnotherKind = errors.New("unexpected response type")

// attempts calls ask up to three times until an answer comes, each time with a share of the
// time left. The client chooses another broker each time, so one that hangs does not take all
// of the time. ask must build a new request for each call: a call that was given up may still
// write to its own.
func attempts[T any](ctx context.Context, ask func(context.Context) (T, error)) (T, error) {
	ctx, cancel := Step(ctx, 1)
	defer cancel()
	var value T
	var err error
	for _, share := range []float64{1.0 / 3, 0.5, 1} {
		once, cancel := Step(ctx, share)
		value, err = exchange.Await(once, func() (T, error) { return ask(once) })
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			break
		}
	}
	return value, err
}

// Any sends the request that build returns to any broker, or to the one to which the client
// routes such requests.
//
// The client chooses brokers at random. It may keep choosing one that is down, and it does not
// try another if an answer does not decode. Any then asks the known brokers one after the
// other, each with half of the time left. If the time is up by then and a broker could not be
// reached, the error is an [exchange.Late] with the cause.
func Any[R kmsg.Response](ctx context.Context, cluster *Cluster, build func() kmsg.Request) (R, error) {
	ctx, cancel := Step(ctx, 1)
	defer cancel()
	trying, stop := Step(ctx, clientShare)
	defer stop()
	resp, err := attempts(trying, func(ctx context.Context) (kmsg.Response, error) {
		return cluster.chosen(ctx, build())
	})
	if !isOfOneBroker(err) {
		return As[R](resp, err)
	}
	brokers := cluster.client.DiscoveredBrokers()
	if seeds := cluster.client.SeedBrokers(); len(brokers) == 0 && len(seeds) > 1 {
		brokers = seeds
	}
	var cause error
	for _, broker := range brokers {
		once, cancel := Step(ctx, 0.5)
		resp, another := exchange.Await(once, func() (kmsg.Response, error) { return broker.Request(once, build()) })
		cancel()
		if !isOfOneBroker(another) {
			return As[R](resp, another)
		}
		if isUnreached(another) {
			cause = another
		}
		if ctx.Err() != nil {
			break
		}
	}
	return As[R](resp, lateWith(err, cause))
}

// chosen sends a request to a broker that the client chooses. With a pace it goes to the one
// whose turn is next, of those that were asked before.
func (cluster *Cluster) chosen(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	node, known := cluster.Pace.soonest()
	if !known {
		return cluster.client.Request(ctx, req)
	}
	if !cluster.Pace.Wait(ctx, node, false) {
		return nil, ctx.Err()
	}
	resp, err := cluster.client.Broker(int(node)).Request(ctx, req)
	if err != nil {
		cluster.Pace.lose(node)
	}
	return resp, err
}

// clientShare is the share of the time that Any leaves to the client's own choice of brokers.
const clientShare = 0.9

// lateWith adds to an error that the time is up why a broker could not be reached, if that is
// known. The client tries again by itself, and forgets the cause when the time is up.
func lateWith(err, cause error) error {
	if !errors.Is(err, context.DeadlineExceeded) || !isUnreached(cause) {
		return err
	}
	return exchange.Late{Err: err, Last: cause}
}

// isUnreached reports whether err says why a broker could not be reached, or was lost. A broker
// that was reached and does not answer in time is another matter.
func isUnreached(err error) bool {
	if network, ok := errors.AsType[*net.OpError](err); ok {
		return network.Op == "dial" || !network.Timeout()
	}
	return isConnection(err) && !errors.Is(err, context.DeadlineExceeded)
}

// isConnection reports whether a broker could not be reached, was lost before it answered, or did
// not answer in time.
func isConnection(err error) bool {
	_, network := errors.AsType[*net.OpError](err)
	return network || kgo.IsRetryableBrokerErr(err)
}

// isOfOneBroker reports whether another broker may answer although this one failed.
func isOfOneBroker(err error) bool {
	_, isFirstRead := errors.AsType[*kgo.ErrFirstReadEOF](err)
	return isFirstRead || isConnection(err) || exchange.IsUnreadable(err)
}

// lookupsAgain is how often One repeats a request whose answer does not decode.
const lookupsAgain = 2

// One sends a request to one broker, and again while the connection fails. If the time is up by
// then, the error is an [exchange.Late] with the cause. If the client does not know the broker's
// address, it first asks any other broker for it. That answer too may fail to decode, so One
// tries again.
func One[R kmsg.Response](ctx context.Context, cluster *Cluster, node int32, req kmsg.Request) (R, error) {
	var none R
	if cluster.Pace != nil && !cluster.Pace.Wait(ctx, node, false) {
		return none, problem.BrokerError{Node: node, Err: ctx.Err()}
	}
	broker := cluster.client.Broker(int(node))
	resp, err := exchange.Await(ctx, func() (kmsg.Response, error) { return broker.Request(ctx, req) })
	cause := err
	for range 1 + lookupsAgain {
		if !isOfOneBroker(err) || ctx.Err() != nil {
			break
		}
		resp, err = exchange.Await(ctx, func() (kmsg.Response, error) { return broker.RetriableRequest(ctx, req) })
		if isConnection(err) {
			break // the client has tried again often enough
		}
	}
	r, err := As[R](resp, lateWith(err, cause))
	if err != nil {
		err = problem.BrokerError{Node: node, Err: err}
	}
	return r, err
}

// As returns the response as the type expected, or an error if it has another.
func As[R kmsg.Response](resp kmsg.Response, err error) (R, error) {
	r, ok := resp.(R)
	if err == nil && !ok {
		err = errAnotherKind
	}
	return r, err
}

package scenarios

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// The default timeouts of a candidate.
const (
	timedSession   = 10 * time.Second
	timedRebalance = 3 * timedSession
	timedInterval  = 500 * time.Millisecond
)

// A disconnected leader stops nine tenths of a session after its last acknowledged heartbeat. Its successor
// starts a whole session after that heartbeat, plus up to one heartbeat interval, plus TakeoverDelay.
func TestFailoverTimeAfterACrash(t *testing.T) {
	for _, delay := range []time.Duration{0, timedSession} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1))
			var heartbeats sync.Map // member ID → when its last one arrived
			cluster.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
				switch req := req.(type) {
				case *kmsg.HeartbeatRequest:
					heartbeats.Store(req.MemberID, time.Now())
				case *kmsg.JoinGroupRequest:
					if got := time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond; got != timedRebalance {
						t.Errorf("got a rebalance timeout of %s, want %s", got, timedRebalance)
					}
				}
				return nil, nil, false
			})
			cfg := member.ElectionConfig{SessionTimeout: timedSession, HeartbeatInterval: timedInterval, TakeoverDelay: delay}
			link := cluster.NewLink(t)
			cutOff := cfg
			cutOff.Client = []kgo.Opt{kgo.Dialer(link.Dial)}
			a := stand(t, cluster, cutOff)
			time.Sleep(delay + timedInterval/2)
			b := stand(t, cluster, cfg)
			time.Sleep(4 * timedInterval)
			link.LoseRequests(true)
			time.Sleep(2*timedSession + delay)

			ended, began := a.all(member.EventResigned), b.all(member.EventLeading)
			if len(ended) != 1 || len(began) != 1 || !errors.Is(ended[0].Err, member.ErrLeaseExpired) {
				t.Fatalf("got %+v and %+v, want one term that ends with ErrLeaseExpired, and one successor", ended, began)
			}
			last, _ := heartbeats.Load(ended[0].Member)
			if got, want := ended[0].Time.Sub(last.(time.Time)), timedSession*9/10; got != want {
				t.Errorf("the former leader stopped after %s, want %s", got, want)
			}
			if got, least := began[0].Time.Sub(last.(time.Time)), timedSession+max(delay, timedInterval+time.Second); got < least || got > least+timedInterval {
				t.Errorf("the successor began after %s, want %s to %s", got, least, least+timedInterval)
			}
		})
	}
}

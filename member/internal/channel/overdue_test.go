package channel

import (
	"context"
	"net"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyASilentBrokerCountsAsHung(t *testing.T) {
	coordinator, other := kgo.BrokerMetadata{NodeID: 1}, kgo.BrokerMetadata{NodeID: 2}
	for name, test := range map[string]struct {
		conn                    net.Conn
		err                     error
		took                    time.Duration
		joining, responds, want bool
	}{
		"Kafka's handshake times out":   {conn: new(net.TCPConn), err: os.ErrDeadlineExceeded, took: 10 * time.Second, want: true},
		"the same with a short timeout": {conn: new(net.TCPConn), err: os.ErrDeadlineExceeded, took: time.Second, want: true},
		"a TLS handshake times out":     {err: context.DeadlineExceeded, took: 10 * time.Second, want: true},
		"the channel's short request":   {err: context.DeadlineExceeded, took: time.Second},
		"a canceled dial":               {err: context.Canceled, took: 10 * time.Second},
		"JoinGroup waits elsewhere":     {err: os.ErrDeadlineExceeded, took: 10 * time.Second, joining: true},
		"the broker serves a fetch":     {err: os.ErrDeadlineExceeded, took: 10 * time.Second, responds: true},
	} {
		c := New(Config{Tapped: true})
		c.period = time.Second
		if test.joining {
			c.OnBrokerConnect(coordinator, 0, new(net.TCPConn), nil)
			c.OnBrokerWrite(coordinator, int16(kmsg.JoinGroup), 0, 0, 0, nil)
		}
		c.OnBrokerConnect(other, test.took, test.conn, test.err)
		if test.responds {
			c.OnBrokerE2E(other, int16(kmsg.Fetch), kgo.BrokerE2E{})
		}
		if got := c.watched.hung.ID == other.NodeID; got != test.want {
			t.Errorf("%s: got hung %t, want %t", name, got, test.want)
		}
	}
}

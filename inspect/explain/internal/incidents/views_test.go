package incidents

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A view is how much of a group Explain can read.
type view string

const (
	fullView     view = "full"
	timeouts     view = "timeouts"
	shortHistory view = "short history" // a neighbor's commits use up the read limit
	hiddenLog    view = "hidden log"
	describeOnly view = "only DESCRIBE"
)

var views = []view{fullView, timeouts, shortHistory, hiddenLog, describeOnly}

func (v view) showsLog() bool { return v != hiddenLog && v != describeOnly }

const (
	// defaultTimeout is groupctl's --timeout, and defaultFor is its --for.
	defaultTimeout = 8 * time.Second
	defaultFor     = 5 * time.Second
	// readLimit is the number of records that are read of a short history.
	readLimit = 800
)

// An overload is a period, counted from the question, in which one kind of request gets no response.
type overload struct {
	Request  kmsg.Key
	From, To time.Duration
}

const anyRequest kmsg.Key = -1

func newOverload(r *rand.Rand, polling time.Duration) overload {
	request := oneOf(r, anyRequest, kmsg.ListOffsets, kmsg.ListOffsets, kmsg.OffsetFetch, kmsg.Fetch, kmsg.Metadata,
		kmsg.FindCoordinator, kmsg.ListGroups, kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.DescribeConfigs)
	from := time.Duration(r.Int64N(int64(polling + 3*time.Second)))
	return overload{request, from, from + oneOf(r, time.Second, 4*time.Second, forever, forever)}
}

// An overloadedConn drops the first request that the overload affects, and all that follow it.
type overloadedConn struct {
	net.Conn
	overload
	asked   time.Time
	isStuck bool
}

func (c *overloadedConn) Write(frame []byte) (int, error) {
	key := kmsg.Key(binary.BigEndian.Uint16(frame[4:]))
	isAffected := c.Request == key || c.Request == anyRequest
	if now := time.Since(c.asked); isAffected && c.From <= now && now < c.To {
		c.isStuck = true
	}
	if c.isStuck {
		return len(frame), nil
	}
	return c.Conn.Write(frame)
}

// diagnose runs Explain as groupctl does.
func diagnose(t *testing.T, g *group, v view) (answer inspect.Answer[explain.Diagnosis]) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := serve(t, g, v)
		asked := time.Now()
		client := cluster.NewClient(t, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := cluster.Dial(ctx, network, address)
			if err != nil || v != timeouts {
				return conn, err
			}
			return &overloadedConn{Conn: conn, overload: g.Overload, asked: asked}, nil
		}))
		var options []inspect.Option
		if v == shortHistory {
			options = append(options, inspect.LogBudget(readLimit, 0, 0))
		}
		ctx, cancel := context.WithTimeout(t.Context(), g.For+defaultTimeout)
		defer cancel()
		var err error
		answer, err = inspect.New(client, options...).Explain(ctx, groupName, inspect.Explaining{For: g.For})
		hasUnexpectedErrors := len(answer.Errors) > 0 && v != timeouts
		if err != nil || hasUnexpectedErrors {
			t.Fatalf("%+v: got the errors %v and %v, want none", g.scenario, err, answer.Errors)
		}
	})
	return answer
}

package harness

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
)

// CutBy returns a dialer whose dials and writes fail while cut is set.
func CutBy(cut *atomic.Bool) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if cut.Load() {
			return nil, errCut
		}
		conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &cuttable{conn, cut}, nil
	}
}

var errCut = errors.New("the member is cut off")

type cuttable struct {
	net.Conn
	cut *atomic.Bool
}

func (c *cuttable) Write(b []byte) (int, error) {
	if c.cut.Load() {
		return 0, errCut
	}
	return c.Conn.Write(b)
}

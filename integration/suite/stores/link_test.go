package stores

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/internal/harness"
)

// A link carries the connections of one unmodified program to PostgreSQL, or to a cluster of one broker. While
// it is cut, neither data nor the end of a connection passes. Both arrive when it heals.
type link struct {
	address string
	cut     atomic.Bool
}

// newLink calls onRequest before it forwards each write of the program. readResponse reads from the server.
func newLink(t *testing.T, server string, onRequest func([]byte), readResponse func(io.Reader) ([]byte, error)) *link {
	l := new(link)
	forward := func(to net.Conn, read func() ([]byte, error)) {
		defer to.Close()
		for {
			data, err := read()
			for l.cut.Load() && t.Context().Err() == nil {
				time.Sleep(50 * time.Millisecond)
			}
			if err != nil {
				return
			}
			if _, err := to.Write(data); err != nil {
				return
			}
		}
	}
	var serving sync.WaitGroup
	listener := harness.ServeConns(t, &serving, func(program net.Conn) {
		upstream, err := net.Dial("tcp", server)
		if err != nil {
			program.Close()
			return
		}
		serving.Go(func() {
			forward(upstream, func() ([]byte, error) {
				request, err := readAvailable(program)
				onRequest(request)
				return request, err
			})
		})
		// The program would bypass the link if it learned the broker's address.
		direct, linked := advertised(server), advertised(program.LocalAddr().String())
		forward(program, func() ([]byte, error) {
			response, err := readResponse(upstream)
			return bytes.ReplaceAll(response, direct, linked), err
		})
	})
	t.Cleanup(func() {
		listener.Close()
		serving.Wait()
	})
	l.address = listener.Addr().String()
	return l
}

// advertised returns the host and port of an address as Kafka's responses encode them.
func advertised(address string) []byte {
	parsed := netip.MustParseAddrPort(address)
	return binary.BigEndian.AppendUint32([]byte(parsed.Addr().String()), uint32(parsed.Port()))
}

func readAvailable(from io.Reader) ([]byte, error) {
	data := make([]byte, 32<<10)
	size, err := from.Read(data)
	return data[:size], err
}

// readFrame reads a whole Kafka response, so that no address is split.
func readFrame(from io.Reader) ([]byte, error) {
	size := make([]byte, 4)
	if _, err := io.ReadFull(from, size); err != nil {
		return nil, err
	}
	body := make([]byte, binary.BigEndian.Uint32(size))
	_, err := io.ReadFull(from, body)
	return append(size, body...), err
}

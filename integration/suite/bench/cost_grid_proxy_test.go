package bench

import (
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

// startDelayProxy forwards connections to a broker until the test ends, and returns its address. It adds latency
// to every round trip after the TCP handshake, and does not limit the bandwidth.
//
// A greynet.Link would allocate and copy each frame several times, on the cores that the measured process needs.
// This proxy delays only requests, so the kernel copies the responses.
func startDelayProxy(t testing.TB, broker string, latency time.Duration) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	t.Cleanup(func() {
		listener.Close()
		serving.Wait()
	})
	serving.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() {
				defer client.Close()
				server, err := net.Dial("tcp", broker)
				if err != nil {
					t.Errorf("connecting the proxy to the broker: %v", err)
					return
				}
				serving.Go(func() {
					defer server.Close()
					copyDelayed(server, client, latency)
				})
				_, _ = io.Copy(client, server) // ends when either side closes
			})
		}
	})
	return listener.Addr().String()
}

// A delayedChunk is the result of one read.
type delayedChunk struct {
	buffer [64 << 10]byte
	size   int
	due    time.Time
}

var delayedChunks = sync.Pool{New: func() any { return new(delayedChunk) }}

// copyDelayed writes each byte latency after it was read, until a read fails.
func copyDelayed(to io.Writer, from io.Reader, latency time.Duration) {
	chunks := make(chan *delayedChunk, 4096) // more than a producer has in flight
	go func() {
		defer close(chunks)
		for err := error(nil); err == nil; {
			chunk := delayedChunks.Get().(*delayedChunk)
			chunk.size, err = from.Read(chunk.buffer[:])
			chunk.due = time.Now().Add(latency)
			chunks <- chunk
		}
	}()
	for chunk := range chunks {
		time.Sleep(time.Until(chunk.due))
		_, _ = to.Write(chunk.buffer[:chunk.size]) // the other direction notices a broken connection
		delayedChunks.Put(chunk)
	}
}

func TestGridProxyOverlapsDelays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var copied strings.Builder
		began := time.Now()
		copyDelayed(&copied, iotest.OneByteReader(strings.NewReader("abc")), time.Second)
		if took := time.Since(began); copied.String() != "abc" || took != time.Second {
			t.Errorf("got %q after %s, want abc after 1s", &copied, took)
		}
	})
}

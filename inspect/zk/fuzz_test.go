package zk

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

// recordedConn returns a stream in reads of at most size bytes.
type recordedConn struct {
	net.Conn
	stream io.Reader
	size   int
}

func (c recordedConn) Read(p []byte) (int, error)    { return c.stream.Read(p[:min(len(p), c.size)]) }
func (recordedConn) SetReadDeadline(time.Time) error { return nil }

// invalidAt returns the length of the shortest start of stream that shows it to be invalid, or -1.
func invalidAt(stream []byte) int {
	for at := 0; at+4 <= len(stream); {
		length := binary.BigEndian.Uint32(stream[at:])
		if length < minFrame || length > maxFrame {
			return at + 4
		}
		if at == 0 && len(stream) >= 4+minFrame {
			timeout, session := time.Duration(binary.BigEndian.Uint32(stream[8:]))*time.Millisecond, binary.BigEndian.Uint64(stream[12:])
			if session != 0 && (timeout < minSession || timeout > maxSession) {
				return 4 + minFrame
			}
		}
		at += 4 + int(length)
	}
	return -1
}

// However a stream is split, it passes unchanged if it is valid, and fails before the client library gets an
// invalid field.
func FuzzFrames(f *testing.F) {
	const (
		connected = "\x00\x00\x00\x24" + "\x00\x00\x00\x00" + "\x00\x00\x75\x30" + "\x01\x00\x00\x00\x00\x00\x00\x07" + "\x00\x00\x00\x10" + "0123456789abcdef"
		ping      = "\x00\x00\x00\x10" + "\xff\xff\xff\xfe" + "\x00\x00\x00\x00\x00\x00\x00\x09" + "\x00\x00\x00\x00"
	)
	f.Add([]byte(connected+ping+ping), uint8(2))
	f.Add([]byte(strings.Replace(connected, "\x75\x30", "\x00\x01", 1)), uint8(0))
	f.Add([]byte(connected+"HTTP/1.1 400 Bad Request\r\n"), uint8(255))
	f.Fuzz(func(t *testing.T, stream []byte, split uint8) {
		got, err := io.ReadAll(newFrames(recordedConn{stream: bytes.NewReader(stream), size: int(split) + 1}, time.Time{}))
		switch at := invalidAt(stream); {
		case at < 0 && (err != nil || !bytes.Equal(got, stream)):
			t.Errorf("got %x, %v, want %x", got, err, stream)
		case at >= 0 && (err == nil || len(got) >= at):
			t.Errorf("got %d bytes, %v, want an error before byte %d", len(got), err, at)
		}
	})
}

// Each server has a host and a port, and a connect string that is written again reads the same.
func FuzzParseConnect(f *testing.F) {
	f.Add("zk-1:2181, zk-2,[::1]:2182/kafka/prod/")
	f.Add("::1")
	f.Add("[\tzk-1]")
	f.Fuzz(func(t *testing.T, connect string) {
		servers, chroot, err := parseConnect(connect)
		if err != nil {
			return
		}
		for _, server := range servers {
			if host, port, err := net.SplitHostPort(server); err != nil || host == "" || port == "" {
				t.Errorf("got the server %q, want host:port", server)
			}
		}
		written := strings.Join(servers, ",") + chroot
		if gotServers, gotChroot, err := parseConnect(written); err != nil || !slices.Equal(gotServers, servers) || gotChroot != chroot {
			t.Errorf("got %q, %q, %v from %q, want %q, %q", gotServers, gotChroot, err, written, servers, chroot)
		}
	})
}

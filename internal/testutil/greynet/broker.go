package greynet

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"net"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Broker is the far end of one connection. Its methods are called one at a time.
type Broker interface {
	// Serve returns the response to a request, or nil to close the connection. Neither has a size prefix.
	Serve(request []byte) (response []byte)
	Close()
}

// Over returns a link to the brokers that dial reaches. Close it. If a broker closes an idle connection, the client
// notices with its next request.
func Over(dial func(ctx context.Context, network, address string) (net.Conn, error)) *Link {
	return New(func(ctx context.Context, c *Conn) (Broker, error) {
		conn, err := dial(ctx, "tcp", c.Address)
		if err != nil {
			return nil, err
		}
		interrupt := context.AfterFunc(c.link.alive, func() { conn.Close() })
		return &remote{conn: conn, in: bufio.NewReader(conn), interrupt: interrupt}, nil
	})
}

// A remote is a broker behind a net.Conn.
type remote struct {
	conn      net.Conn
	in        *bufio.Reader
	interrupt func() bool // unregisters the function that ends a blocked Serve when the link closes
}

// Serve implements Broker.
func (r *remote) Serve(request []byte) []byte {
	if WriteFrame(r.conn, request) != nil {
		return nil
	}
	response, _ := ReadFrame(r.in)
	return response
}

// Close implements Broker.
func (r *remote) Close() {
	r.interrupt()
	r.conn.Close()
}

// DecodeRequest decodes a frame without its size prefix.
func DecodeRequest(frame []byte) (req kmsg.Request, correlationID int32, err error) {
	reader := kbin.Reader{Src: frame}
	req = kmsg.RequestForKey(reader.Int16())
	req.SetVersion(reader.Int16())
	correlationID = reader.Int32()
	reader.NullableString() // the client ID
	if req.IsFlexible() {
		kmsg.SkipTags(&reader)
	}
	return req, correlationID, req.ReadFrom(reader.Src)
}

// ReadFrame reads a size-prefixed frame, and returns it without the prefix.
func ReadFrame(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil, err
	}
	return frame, nil
}

// WriteFrame writes a frame with its size prefix.
func WriteFrame(w io.Writer, frame []byte) error {
	_, err := w.Write(append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(frame)), uint32(len(frame))), frame...))
	return err
}

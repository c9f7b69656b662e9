package zk

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/groupkit/groupkit/inspect"
)

const (
	// sessionTimeout is the requested timeout, which servers may clamp.
	sessionTimeout = 10 * time.Second
	// maxHandshake bounds the wait for one server to open the session.
	maxHandshake = 5 * time.Second
)

// session is a ZooKeeper session bound to a context.
type session struct {
	connect string // the original connect string
	options options
	chroot  string
	conn    *zk.Conn
	ended   chan struct{} // closed after the last connection closes
	dropped chan struct{} // capacity 1: a connection was lost
	stop    func() bool

	mu      sync.Mutex
	lastErr error // the latest connection error
}

// open starts connecting in the background; requests block until it is
// connected. The session ends when ctx is done or close is called.
func open(ctx context.Context, connect string, given []Option) (*session, error) {
	servers, chroot, err := parseConnect(connect)
	if err != nil {
		return nil, inspect.Problem{Code: inspect.CodeInvalidName, Target: target, Message: err.Error()}
	}
	s := &session{connect: connect, options: optionsFrom(given), chroot: chroot, ended: make(chan struct{}), dropped: make(chan struct{}, 1)}
	handshakeTimeout := maxHandshake
	if deadline, ok := ctx.Deadline(); ok {
		handshakeTimeout = min(handshakeTimeout, time.Until(deadline)/time.Duration(min(len(servers)+1, 4)))
	}
	dial := func(network, address string, _ time.Duration) (net.Conn, error) {
		handshakeDeadline := time.Now().Add(handshakeTimeout)
		conn, err := s.options.dial(ctx, network, address, handshakeDeadline)
		if err != nil {
			s.failed(err)
			return nil, err
		}
		// The library's reads ignore ctx.
		unblock := context.AfterFunc(ctx, func() { conn.Close() })
		return &watched{Conn: newFrames(conn, handshakeDeadline), s: s, unblock: unblock}, nil
	}
	conn, events, err := zk.Connect(servers, sessionTimeout, zk.WithDialer(dial), zk.WithHostProvider(&roundRobin{}),
		zk.WithLogger(silent{}), zk.WithLogInfo(false), zk.WithMaxBufferSize(maxFrame))
	if err != nil {
		return nil, inspect.Problem{Code: inspect.CodeRequestFailed, Target: target, Message: fmt.Sprintf("cannot connect to ZooKeeper: %v", err), Cause: err}
	}
	s.conn = conn
	go func() {
		defer close(s.ended)
		for range events { // the library closes this channel last
		}
	}()
	s.stop = context.AfterFunc(ctx, conn.Close)
	return s, nil
}

// close ends the session and waits for the library's goroutines. Only a
// one-second timer may outlive it.
func (s *session) close() {
	if s.stop() {
		s.conn.Close()
	}
	<-s.ended
}

// authenticate sends the digest credentials, if any. The library resends them
// on every reconnect.
func (s *session) authenticate() error {
	if s.options.digest == nil {
		return nil
	}
	return s.conn.AddAuth("digest", s.options.digest)
}

func (s *session) failed(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastErr = err
}

// get reads a znode. The content is nil if it does not exist.
func (s *session) get(path string) ([]byte, *zk.Stat, error) {
	content, stat, err := s.conn.Get(s.chroot + path)
	return ifExists(content, stat, err)
}

func ifExists[T any](content T, stat *zk.Stat, err error) (T, *zk.Stat, error) {
	var none T
	switch {
	case errors.Is(err, zk.ErrNoNode):
		return none, nil, nil
	case err != nil:
		return none, nil, err
	}
	return content, stat, nil
}

// problem converts err to a Problem, preferring the underlying connection
// error.
func (s *session) problem(ctx context.Context, err error) inspect.Problem {
	s.mu.Lock()
	if s.lastErr != nil && (errors.Is(err, zk.ErrNoServer) || errors.Is(err, zk.ErrConnectionClosed)) {
		err = s.lastErr
	}
	s.mu.Unlock()
	p := inspect.Problem{Code: inspect.CodeUnreachable, Target: target, Cause: err}
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		p.Code, p.Cause = inspect.CodeCanceled, ctx.Err()
		p.Message = fmt.Sprintf("canceled before ZooKeeper responded at %s", s.connect)
	case ctx.Err() != nil:
		p.Message = fmt.Sprintf("no ZooKeeper server responded at %s before the timeout; check the address, and that ZooKeeper listens there %s", s.connect, s.options.transport())
	case errors.Is(err, zk.ErrAuthFailed):
		p.Code = inspect.CodeNotAuthorized
		p.Message = "ZooKeeper rejected the user and password for the digest scheme"
	case errors.Is(err, zk.ErrNoAuth):
		p.Code = inspect.CodeNotAuthorized
		p.Message = "ZooKeeper denied read access; requires READ on the znodes /controller, /controller_epoch, /brokers/ids and /migration, which Kafka grants to everyone"
	default:
		p.Message = fmt.Sprintf("no ZooKeeper server responded at %s; check the address, and that ZooKeeper listens there %s (%v)", s.connect, s.options.transport(), err)
	}
	return p
}

// watched records a connection's read error and its end, which the library only logs.
type watched struct {
	net.Conn
	s       *session
	unblock func() bool
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	if err != nil {
		w.s.failed(err)
	}
	return n, err
}

func (w *watched) Close() error {
	w.unblock()
	select {
	case w.s.dropped <- struct{}{}:
	default:
	}
	return w.Conn.Close()
}

type silent struct{}

func (silent) Printf(string, ...any) {}

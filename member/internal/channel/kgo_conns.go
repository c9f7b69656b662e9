package channel

import (
	"maps"
	"net"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// kgoConns finds the connections of kgo's requests, which no hook reports. kgo opens a connection just before the
// first request on it, so a new connection belongs to the next request to its broker. The groupWatch's lock guards it.
type kgoConns struct {
	unclaimed map[int32]net.Conn // by broker: opened, and no request was written to that broker since
	claimed   map[connKey]net.Conn
}

func newKgoConns() kgoConns {
	return kgoConns{unclaimed: make(map[int32]net.Conn), claimed: make(map[connKey]net.Conn)}
}

func (k *kgoConns) opened(broker int32, conn net.Conn) { k.unclaimed[broker] = conn }

// claim returns the connection of a request that was just written, or nil if it is unknown.
func (k *kgoConns) claim(broker int32, key kmsg.Key) net.Conn {
	opened := k.unclaimed[broker]
	delete(k.unclaimed, broker)
	name, ok := connOf(broker, key)
	if !ok {
		return nil
	}
	// If the request has a connection already, the new one was for a request that was canceled.
	if opened != nil && k.claimed[name] == nil {
		k.claimed[name] = opened
	}
	return k.claimed[name]
}

func (k *kgoConns) closed(conn net.Conn) {
	isConn := func(other net.Conn) bool { return reflect.TypeOf(conn).Comparable() && other == conn }
	maps.DeleteFunc(k.claimed, func(_ connKey, other net.Conn) bool { return isConn(other) })
	maps.DeleteFunc(k.unclaimed, func(_ int32, other net.Conn) bool { return isConn(other) })
}

// A connKey names one of kgo's connections.
type connKey struct {
	broker int32
	key    kmsg.Key // JoinGroup, which includes SyncGroup; Fetch; or Heartbeat, for the ordinary requests
}

// connOf returns the connection of a request that a consumer sends.
func connOf(broker int32, key kmsg.Key) (_ connKey, ok bool) {
	switch key {
	case kmsg.JoinGroup, kmsg.SyncGroup:
		return connKey{broker, kmsg.JoinGroup}, true
	case kmsg.Fetch:
		return connKey{broker, kmsg.Fetch}, true
	case kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat, kmsg.FindCoordinator, kmsg.Metadata, kmsg.OffsetFetch, kmsg.OffsetCommit, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch:
		return connKey{broker, kmsg.Heartbeat}, true
	}
	return connKey{}, false
}

// FetchConn returns the connection on which kgo fetches from a broker, or nil.
func (c *Channel) FetchConn(broker int32) net.Conn {
	w := &c.watched
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.conns.claimed[connKey{broker, kmsg.Fetch}]
}

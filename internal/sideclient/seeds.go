package sideclient

import (
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

// A reseeder is the hook that lets a side client reach the cluster whenever the user's client can. The user's seeds
// may be long gone when a side client is created, and an idle side client may miss the replacement of every broker.
type reseeder struct {
	user *kgo.Client

	mu    sync.Mutex
	side  *kgo.Client
	seeds []string // of side
}

// seedOptions returns the options that seed one side client with the brokers that the user's client knows.
func seedOptions(user *kgo.Client) []kgo.Opt {
	seeds := knownAddresses(user)
	if len(seeds) == 0 {
		seeds = kgox.Seeds(user)
	}
	return []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.WithHooks(&reseeder{user: user, seeds: seeds})}
}

// OnNewClient implements kgo.HookNewClient.
func (r *reseeder) OnNewClient(side *kgo.Client) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.side = side
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (r *reseeder) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil {
		return
	}
	if !r.mu.TryLock() { // an update is in progress, and may block while it closes connections
		return
	}
	defer r.mu.Unlock()
	seeds := fallbackSeeds(r.user)
	if !slices.Equal(seeds, r.seeds) {
		r.seeds = seeds
		_ = r.side.UpdateSeedBrokers(seeds...) // if an address is invalid, the previous seeds remain
	}
}

// fallbackSeeds alternates the brokers that a client knows with its other seeds, because either list may be outdated.
// kgo tries only one seed per pass over its brokers, so a single seed after a long list would rarely get its turn.
func fallbackSeeds(client *kgo.Client) (seeds []string) {
	known := knownAddresses(client)
	configured := kgox.Seeds(client)
	configured = slices.DeleteFunc(configured, func(address string) bool { return slices.Contains(known, address) })
	if len(known) == 0 || len(configured) == 0 {
		return slices.Concat(known, configured)
	}
	for i := range max(len(known), len(configured)) {
		seeds = append(seeds, known[i%len(known)], configured[i%len(configured)])
	}
	return seeds
}

func knownAddresses(client *kgo.Client) (addresses []string) {
	metadata := kgox.CachedMetadata(client)
	if metadata == nil {
		return nil
	}
	for _, b := range metadata.Brokers {
		addresses = append(addresses, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}
	return addresses
}

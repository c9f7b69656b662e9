package kgox

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A ConfigsMode says whether topic configs may be read. If several modes are set, the highest applies.
type ConfigsMode int

const (
	// ConfigsUnlessZooKeeper is the default: configs are read unless a broker uses ZooKeeper.
	ConfigsUnlessZooKeeper ConfigsMode = iota
	// ReadConfigs reads them from any cluster.
	ReadConfigs
	// SkipConfigs never reads them.
	SkipConfigs
)

type configsModeKey struct{}

// WithConfigsMode returns opts for a client to whose users the mode applies. It is a property of the client, so that
// it also reaches the packages under inspect that have no such option.
func WithConfigsMode(opts []kgo.Opt, mode ConfigsMode) []kgo.Opt {
	ctx := context.WithValue(ContextIn(opts), configsModeKey{}, mode)
	return append(slices.Clone(opts), kgo.WithContext(ctx))
}

// ConfigsModeOf returns the mode from [WithConfigsMode], or the default.
func ConfigsModeOf(client *kgo.Client) ConfigsMode {
	mode, _ := client.Context().Value(configsModeKey{}).(ConfigsMode)
	return mode
}

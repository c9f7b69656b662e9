package simulate

import (
	"context"

	oldkgo "RELEASED_KGO"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file connects the scenarios to the kgo package of the release, whose types may not be today's.

// releaseOpts is Host.Opts for a release.
func releaseOpts(h *Host, more ...oldkgo.Opt) []oldkgo.Opt {
	return append([]oldkgo.Opt{oldkgo.SeedBrokers(h.c.addrs...), oldkgo.Dialer(h.dial), oldkgo.ClientID(h.Name)}, more...)
}

// releaseHandler returns a handler for a release that passes copies of its records to handle.
func releaseHandler(handle func(context.Context, []*kgo.Record) error) func(context.Context, []*oldkgo.Record) error {
	return func(ctx context.Context, records []*oldkgo.Record) error {
		var copies []*kgo.Record
		for _, r := range records {
			copies = append(copies, currentRecord(r))
		}
		return handle(ctx, copies)
	}
}

// currentRecord copies the fields that the scenarios read.
func currentRecord(r *oldkgo.Record) *kgo.Record {
	return &kgo.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value}
}

package groupmeta

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// EncodeTraits returns the user data for t, or nil if t is zero.
func EncodeTraits(t memberbytes.Traits) ([]byte, error) {
	if err := t.Check(); err != nil {
		return nil, err
	}
	if t.IsZero() {
		return nil, nil
	}
	body, err := json.Marshal(t)
	if err != nil {
		return nil, fmt.Errorf("cannot encode Traits: %w", err)
	}
	data := append(bytes.Clone(memberbytes.TraitsPrefix), body...)
	if len(data) > memberbytes.MaxTraits {
		return nil, fmt.Errorf("the encoded Traits are %d bytes, above the limit of %d: use fewer or shorter labels", len(data), memberbytes.MaxTraits)
	}
	return data, nil
}

// ApplyTraits copies t into m.
func ApplyTraits(t memberbytes.Traits, m *assign.Member) {
	m.Capacity = t.Capacity
	m.MaxPartitions = t.MaxPartitions
	m.MaxWeight = t.MaxWeight
	m.Labels = t.Labels
	m.Draining = t.Draining
	m.Refused = nil
	if refused := memberbytes.Refused(t.Labels); refused != nil {
		m.Refused = List(refused)
	}
}

// SameTraits reports whether two members have equal traits and racks.
func SameTraits(a, b *assign.Member) bool {
	return a.Capacity == b.Capacity && a.MaxPartitions == b.MaxPartitions && a.MaxWeight == b.MaxWeight &&
		a.Draining == b.Draining && a.Rack == b.Rack && maps.Equal(a.Labels, b.Labels)
}

// WithRefused returns t with a label that lists the refused partitions. If that does not fit, it
// returns t unchanged and an error.
func WithRefused(t memberbytes.Traits, refused map[string][]int32) (memberbytes.Traits, error) {
	if len(refused) == 0 {
		return t, nil
	}
	value, err := json.Marshal(refused)
	if err != nil {
		return t, err
	}
	labeled := t
	labeled.Labels = make(map[string]string, len(t.Labels)+1)
	maps.Copy(labeled.Labels, t.Labels)
	labeled.Labels[memberbytes.RefusedLabel] = string(value)
	if _, err := EncodeTraits(labeled); err != nil {
		return t, err
	}
	return labeled, nil
}

package memberbytes

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
)

// Traits is the wire form of member.Traits, sent in a subscription's user data.
type Traits struct {
	Capacity      float64           `json:"capacity,omitempty"`
	MaxPartitions int32             `json:"maxPartitions,omitempty"`
	MaxWeight     float64           `json:"maxWeight,omitempty"`
	Labels        map[string]string `json:"labels,omitempty"`
	Draining      bool              `json:"draining,omitempty"`
}

// Check returns an error for each value that is negative, infinite or NaN.
func (t Traits) Check() error {
	var errs []error
	for _, of := range []struct {
		what  string
		value float64
	}{{"capacity", t.Capacity}, {"maxWeight", t.MaxWeight}, {"maxPartitions", float64(t.MaxPartitions)}} {
		if !(of.value >= 0) || math.IsInf(of.value, 1) {
			errs = append(errs, fmt.Errorf("the member's %s is %v; use a finite number, 0 or more", of.what, of.value))
		}
	}
	return errors.Join(errs...)
}

// MaxTraits limits the size of encoded traits, in bytes, because the leader receives every member's
// traits in each rebalance.
const MaxTraits = 16 << 10

// TraitsPrefix starts the user data: the int32 -1, "gk" and the version. The
// CooperativeStickyAssignor of Java 3.0 to 3.3 reads the first four bytes of any user data as the
// member's generation. -1 means unknown, so claims with a known generation take precedence.
var TraitsPrefix = []byte{0xff, 0xff, 0xff, 0xff, 'g', 'k', 1}

// ParseTraits decodes user data. It returns false for data from other clients, invalid data, and
// data that contains only a [PauseNote] or [JoinNote].
func ParseTraits(data []byte) (Traits, bool) {
	body, ours := bytes.CutPrefix(data, TraitsPrefix)
	if !ours || len(data) > MaxTraits {
		return Traits{}, false
	}
	var t Traits
	if err := json.Unmarshal(body, &t); err != nil || t.Check() != nil {
		return Traits{}, false
	}
	return t, !t.IsZero()
}

// IsZero reports whether t has only default values.
func (t Traits) IsZero() bool {
	return t.Capacity == 0 && t.MaxPartitions == 0 && t.MaxWeight == 0 && len(t.Labels) == 0 && !t.Draining
}

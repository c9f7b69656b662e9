package connection

import (
	"slices"
	"strings"
	"testing"
)

// Accepted addresses are parts of the list, and are accepted again unchanged.
func FuzzParseAddresses(f *testing.F) {
	f.Add("kafka-1.example:9092, SASL_SSL://10.0.0.7:9093,,localhost")
	f.Add("[::1]:9092,[fe80::1%eth0],::1")
	f.Fuzz(func(t *testing.T, list string) {
		want, err := ParseAddresses(strings.Split(list, ","))
		if err != nil {
			return
		}
		for _, address := range want {
			if address == "" || !strings.Contains(list, address) {
				t.Errorf("got the address %q, want a part of %q", address, list)
			}
		}
		if got, err := ParseAddresses(want); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q, %v from parsing again, want %q", got, err, want)
		}
	})
}

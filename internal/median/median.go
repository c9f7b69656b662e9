// Package median finds the typical value of a sample.
package median

import (
	"cmp"
	"slices"
)

// Upper sorts values in place, and returns their upper median, or fallback if there are none.
func Upper[T cmp.Ordered](values []T, fallback T) T {
	if len(values) == 0 {
		return fallback
	}
	slices.Sort(values)
	return values[len(values)/2]
}

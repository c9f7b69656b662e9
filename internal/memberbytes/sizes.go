package memberbytes

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"
)

var errSizes = errors.New("a length field exceeds the remaining bytes")

// kmsg accepts an array length if one byte per element remains, and then allocates up to 40 bytes
// per element. To prevent that amplification, these functions first check each length against the
// minimum encoded size of its elements.

// checkSubscription checks a ConsumerProtocolSubscription of any version.
func checkSubscription(data []byte) error {
	s := sizes{kbin.Reader{Src: data}}
	version := s.Int16()
	for range s.list(2) { // topics
		s.skip(int(s.Int16()))
	}
	s.skip(int(s.Int32())) // user data
	if version >= 1 {
		s.topicPartitions()
	}
	return s.err() // kmsg reports all other errors
}

// checkSticky checks a StickyAssignorUserData of any version.
func checkSticky(data []byte) error {
	s := sizes{kbin.Reader{Src: data}}
	s.topicPartitions()
	return s.err()
}

// CheckAssignment checks the lengths in a ConsumerProtocolAssignment of any version, for callers
// that decode it themselves.
func CheckAssignment(data []byte) error {
	s := sizes{kbin.Reader{Src: data}}
	s.Int16() // version
	s.topicPartitions()
	return s.err()
}

// sizes scans wire data. After an error, all reads return 0.
type sizes struct{ kbin.Reader }

func (s *sizes) err() error {
	if !s.Ok() {
		return errSizes
	}
	return nil
}

// skip advances by the given length. A negative length means null.
func (s *sizes) skip(bytes int) { s.Span(max(bytes, 0)) }

// list reads the length of an array whose elements take at least element bytes each.
func (s *sizes) list(element int) int {
	n := int(s.Int32())
	if n > len(s.Src)/element {
		s.Span(len(s.Src) + 1) // fails the reader
		return 0
	}
	return max(n, 0)
}

// topicPartitions skips an array of topics and their partitions.
func (s *sizes) topicPartitions() {
	for range s.list(6) {
		s.skip(int(s.Int16()))
		s.skip(4 * s.list(4))
		if !s.Ok() {
			return
		}
	}
}

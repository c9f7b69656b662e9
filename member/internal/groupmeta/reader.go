package groupmeta

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// A Reader decodes the subscriptions of one rebalance. A large group repeats the same topic names
// hundreds of thousands of times, so the Reader interns names and shares equal lists; callers must not
// modify them. Unusual input goes to memberbytes.Subscription, and a fuzz test compares the two.
type Reader struct {
	names map[string]string

	// The previous member's topics, which the next usually shares.
	bytes  []byte   // encoded
	topics []string // as listed
	clean  []string // as in assign.Member.Topics; nil until needed

	previous Assignments // members that still own their assignment usually send the same bytes

	note memberbytes.JoinNote // of the last member
}

// NewReader returns a reader. previous is the group's last assignment, or zero if that is unknown.
func NewReader(previous Assignments) *Reader {
	return &Reader{names: make(map[string]string), previous: previous}
}

// read decodes a ConsumerProtocolSubscription of any version, and returns the owned partitions separately.
func (r *Reader) read(id string, data []byte) (meta kmsg.ConsumerMemberMetadata, owned []assign.TopicPartitions, err error) {
	if meta, owned, ok := r.readPlain(id, data); ok {
		return meta, owned, nil
	}
	r.forget()
	meta, err = memberbytes.Subscription(data)
	return meta, claims(&meta), err
}

// forget drops the previous member's topics.
func (r *Reader) forget() { r.bytes, r.topics, r.clean = nil, nil, nil }

// readPlain decodes a complete subscription of version 0 to 3 without trailing bytes.
func (r *Reader) readPlain(id string, data []byte) (meta kmsg.ConsumerMemberMetadata, owned []assign.TopicPartitions, ok bool) {
	if len(data) > memberbytes.MaxSubscription {
		return meta, nil, false
	}
	in := cursor{rest: data, ok: true}
	meta.Default()
	meta.Version = int16(in.uint16())
	if meta.Version < 0 || meta.Version > 3 {
		return meta, nil, false
	}
	meta.Topics = r.readTopics(&in)
	if n := int32(in.uint32()); n >= 0 {
		meta.UserData = append([]byte{}, in.bytes(int(n))...)
	}
	if meta.Version >= 1 {
		owned = r.readOwned(id, meta.Topics, &in)
	}
	if meta.Version >= 2 {
		meta.Generation = int32(in.uint32())
	}
	if meta.Version >= 3 {
		if n := int16(in.uint16()); n >= 0 {
			rack := string(in.bytes(int(n)))
			meta.Rack = &rack
		}
	}
	return meta, owned, in.ok && len(in.rest) == 0
}

// readOwned decodes a member's owned partitions. likely is the usual order of their topics.
func (r *Reader) readOwned(id string, likely []string, in *cursor) (owned []assign.TopicPartitions) {
	if sent, list := r.previous.of(id); len(list) > 0 && bytes.HasPrefix(in.rest, sent) {
		in.rest = in.rest[len(sent):]
		return list
	}
	n := in.count(6)
	if n == 0 {
		return nil
	}
	owned = make([]assign.TopicPartitions, n)
	// One allocation for all topics, bounded by the remaining input.
	numbers := make([]int32, 0, (len(in.rest)-6*n)/4)
	for i := range owned {
		o := &owned[i]
		if name := in.bytes(in.length()); len(likely) > 0 && likely[0] == string(name) {
			o.Topic, likely = likely[0], likely[1:]
		} else {
			o.Topic = r.name(name)
		}
		from := len(numbers)
		for range in.count(4) {
			numbers = append(numbers, int32(in.uint32()))
		}
		if len(numbers) > from {
			o.Partitions = numbers[from:len(numbers):len(numbers)]
		}
	}
	return owned
}

func (r *Reader) readTopics(in *cursor) []string {
	if len(r.bytes) > 0 && bytes.HasPrefix(in.rest, r.bytes) {
		in.rest = in.rest[len(r.bytes):]
		return r.topics
	}
	r.forget()
	from := in.rest
	var topics []string
	if n := in.count(2); n > 0 {
		topics = make([]string, n)
		for i := range topics {
			topics[i] = r.name(in.bytes(in.length()))
		}
	}
	if in.ok {
		r.bytes, r.topics = from[:len(from)-len(in.rest)], topics
	}
	return topics
}

// cleaned returns the topics that read returned, sorted and without duplicates or invalid names.
func (r *Reader) cleaned(topics []string) []string {
	same := len(topics) > 0 && len(r.topics) == len(topics) && &r.topics[0] == &topics[0]
	if same && r.clean != nil {
		return r.clean
	}
	clean := slices.Clone(topics)
	slices.Sort(clean)
	clean = slices.Clip(slices.DeleteFunc(slices.Compact(clean), isInvalidTopic))
	if same {
		r.clean = clean
	}
	return clean
}

// name interns a topic name.
func (r *Reader) name(b []byte) string {
	if known, ok := r.names[string(b)]; ok {
		return known
	}
	name := string(b)
	r.names[name] = name
	return name
}

// A cursor reads big-endian values. At the end of the input it clears ok and returns zero values.
type cursor struct {
	rest []byte
	ok   bool
}

func (c *cursor) bytes(n int) []byte {
	if n > len(c.rest) {
		c.ok, c.rest = false, nil
		return nil
	}
	taken := c.rest[:n]
	c.rest = c.rest[n:]
	return taken
}

func (c *cursor) uint16() uint16 {
	if b := c.bytes(2); len(b) == 2 {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}

func (c *cursor) uint32() uint32 {
	if b := c.bytes(4); len(b) == 4 {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

// length reads the length of a string that must not be null.
func (c *cursor) length() int {
	n := int16(c.uint16())
	if n < 0 {
		c.ok = false
		return 0
	}
	return int(n)
}

// count reads the length of an array whose elements take at least the given number of bytes.
func (c *cursor) count(element int) int {
	n := int32(c.uint32())
	if n < 0 || int(n) > len(c.rest)/element {
		c.ok = false
		return 0
	}
	return int(n)
}

// claims returns the partitions that a subscription claims to own.
func claims(meta *kmsg.ConsumerMemberMetadata) []assign.TopicPartitions {
	if len(meta.OwnedPartitions) == 0 {
		return nil
	}
	list := make([]assign.TopicPartitions, len(meta.OwnedPartitions))
	for i, o := range meta.OwnedPartitions {
		list[i] = assign.TopicPartitions{Topic: o.Topic, Partitions: o.Partitions}
	}
	return list
}

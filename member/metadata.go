package member

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// encodeSubscription returns the metadata that a member sends in JoinGroup
// (ConsumerProtocolSubscription version 3).
func encodeSubscription(protocol Protocol, topics []string, owned []assign.TopicPartitions, generation int32, traits []byte) []byte {
	meta := kmsg.NewConsumerMemberMetadata()
	meta.Version = 3
	meta.Topics = topics
	meta.Generation = generation
	for _, tp := range owned {
		o := kmsg.NewConsumerMemberMetadataOwnedPartition()
		o.Topic, o.Partitions = tp.Topic, tp.Partitions
		meta.OwnedPartitions = append(meta.OwnedPartitions, o)
	}
	meta.UserData = traits
	if protocol.name() == cooperativeStickyName && traits == nil {
		// Leaders of Java 3.0 to 3.3 look for the generation here alone
		// (CooperativeStickyAssignor.memberData), and give away at once what a member
		// without one has.
		meta.UserData = binary.BigEndian.AppendUint32(nil, uint32(generation))
	}
	if protocol.name() == stickyName {
		sticky := kmsg.NewStickyMemberMetadata()
		sticky.Generation = generation
		for _, tp := range owned {
			c := kmsg.NewStickyMemberMetadataCurrentAssignment()
			c.Topic, c.Partitions = tp.Topic, tp.Partitions
			sticky.CurrentAssignment = append(sticky.CurrentAssignment, c)
		}
		meta.UserData = sticky.AppendTo(nil)
		meta.OwnedPartitions = nil
	}
	return meta.AppendTo(nil)
}

// member reads what a member sent in JoinGroup. The bytes come from another
// process, of any client and version: an error says that they cannot be understood.
func (s *subscriptionReader) member(protocol Protocol, from *kmsg.JoinGroupResponseMember) (assign.Member, error) {
	m := assign.Member{ID: from.MemberID}
	if from.InstanceID != nil {
		m.Instance = *from.InstanceID
	}
	meta, owned, err := s.read(m.ID, from.ProtocolMetadata)
	if err != nil {
		return m, err
	}
	m.Topics = s.cleaned(meta.Topics)
	if meta.Rack != nil {
		m.Rack = *meta.Rack
	}
	m.Generation = meta.Generation
	m.Owned = owned
	if protocol.name() == stickyName {
		m.Owned, m.Generation = decodeSticky(meta.UserData)
	} else {
		ParseTraits(meta.UserData).Apply(&m)
	}
	return m, nil
}

// impossibleTopic reports whether no topic can have the name, by the rules of
// org.apache.kafka.common.internals.Topic. Asking the cluster about such a name, or
// planning for it, could fail the round for all members.
func impossibleTopic(name string) bool {
	if name == "" || name == "." || name == ".." || len(name) > 249 {
		return true
	}
	return strings.ContainsFunc(name, func(c rune) bool {
		letterOrDigit := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		return !letterOrDigit && c != '.' && c != '_' && c != '-'
	})
}

// decodeSticky reads StickyAssignorUserDataV1; what cannot be read owns nothing.
func decodeSticky(data []byte) (owned []assign.TopicPartitions, generation int32) {
	sticky, ok := memberbytes.Sticky(data)
	if !ok {
		return nil, -1
	}
	for _, c := range sticky.CurrentAssignment {
		owned = append(owned, assign.TopicPartitions{Topic: c.Topic, Partitions: c.Partitions})
	}
	return owned, sticky.Generation
}

// encodeAssignment returns the SyncGroup form of what each member gets
// (ConsumerProtocolAssignment version 0, which every client reads), by member id. It
// writes what kmsg.ConsumerMemberAssignment would, all members into one array.
func encodeAssignment(members []string, a assign.Assignment, userData []byte) []kmsg.SyncGroupRequestGroupAssignment {
	size := 0
	for _, id := range members {
		size += 10 + len(userData)
		for _, tp := range a[id] {
			size += 6 + len(tp.Topic) + 4*len(tp.Partitions)
		}
	}
	all := make([]byte, 0, size)
	out := make([]kmsg.SyncGroupRequestGroupAssignment, 0, len(members))
	for _, id := range slices.Sorted(slices.Values(members)) {
		from := len(all)
		all = binary.BigEndian.AppendUint16(all, 0) // version
		all = binary.BigEndian.AppendUint32(all, uint32(len(a[id])))
		for _, tp := range a[id] {
			all = binary.BigEndian.AppendUint16(all, uint16(len(tp.Topic)))
			all = append(all, tp.Topic...)
			all = binary.BigEndian.AppendUint32(all, uint32(len(tp.Partitions)))
			for _, p := range tp.Partitions {
				all = binary.BigEndian.AppendUint32(all, uint32(p))
			}
		}
		if userData == nil {
			all = binary.BigEndian.AppendUint32(all, math.MaxUint32) // null
		} else {
			all = binary.BigEndian.AppendUint32(all, uint32(len(userData)))
			all = append(all, userData...)
		}
		one := kmsg.NewSyncGroupRequestGroupAssignment()
		one.MemberID, one.MemberAssignment = id, all[from:len(all):len(all)]
		out = append(out, one)
	}
	return out
}

// decodeAssignment reads what a member got in SyncGroup. No bytes mean no partitions.
func decodeAssignment(assignment []byte) (assigned map[string][]int32, from announcement, err error) {
	assigned = map[string][]int32{}
	if len(assignment) == 0 {
		return assigned, from, nil
	}
	read, err := memberbytes.Assignment(assignment)
	if err != nil {
		return nil, from, err
	}
	for _, t := range read.Topics {
		assigned[t.Topic] = append(assigned[t.Topic], t.Partitions...)
	}
	from = parseAnnouncement(read.UserData)
	from.foreign = read.Version != 0
	return assigned, from, nil
}

// toTopicPartitions turns kgo's form into the sorted one of package assign.
func toTopicPartitions(from map[string][]int32) []assign.TopicPartitions {
	list := make([]assign.TopicPartitions, 0, len(from))
	for topic, partitions := range from {
		if len(partitions) > 0 {
			list = append(list, assign.TopicPartitions{Topic: topic, Partitions: slices.Sorted(slices.Values(partitions))})
		}
	}
	slices.SortFunc(list, func(l, r assign.TopicPartitions) int { return cmp.Compare(l.Topic, r.Topic) })
	return list
}

// Traits describe a member to the group leader. They are sent in the user data
// of its subscription, and are limited to 16 KiB when encoded.
type Traits struct {
	// Capacity is how much load the member can take, relative to the other
	// members; 0 means 1. See assign.Member.
	Capacity float64 `json:"capacity,omitempty"`

	// MaxPartitions caps the number of partitions assigned to the member, and
	// MaxWeight caps their total weight; 0 means no cap. See assign.Member.
	// Leaders that do not support these fields ignore them.
	MaxPartitions int32   `json:"maxPartitions,omitempty"`
	MaxWeight     float64 `json:"maxWeight,omitempty"`

	// Labels are user-defined key-value pairs for assignors and hooks. The
	// label "groupkit.refused" is reserved: a [Member] sets it for
	// StallRelease, if it fits within the size limit.
	Labels map[string]string `json:"labels,omitempty"`

	// Draining asks the leader to assign this member no partitions.
	Draining bool `json:"draining,omitempty"`
}

func (t Traits) zero() bool {
	return t.Capacity == 0 && t.MaxPartitions == 0 && t.MaxWeight == 0 && len(t.Labels) == 0 && !t.Draining
}

// Apply copies the traits into m, the representation that assignors use.
func (t Traits) Apply(m *assign.Member) {
	m.Capacity, m.MaxPartitions, m.MaxWeight = t.Capacity, t.MaxPartitions, t.MaxWeight
	m.Labels, m.Draining = t.Labels, t.Draining
	m.Refused = parseRefused(t.Labels[refusedLabel])
}

// encode returns the user data for t, nil if t is zero.
func (t Traits) encode() ([]byte, error) {
	if err := memberbytes.Traits(t).Check(); err != nil {
		return nil, err
	}
	if t.zero() {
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

// ParseTraits decodes the traits in the user data of a member's subscription,
// as a leader does. It returns zero Traits for malformed data and for data from
// other clients.
func ParseTraits(data []byte) Traits {
	t, _ := memberbytes.ParseTraits(data)
	return Traits(t)
}

// An announcement is what a leader sends to all members in the user data of their
// assignments if HooksConfig.Announce is set.
type announcement struct {
	Leader string `json:"leader"`
	Reason string `json:"reason,omitempty"`

	foreign  bool // the assignment is not in the version that leaders write which are kgo clients
	leftOver bool // partitions were taken out of it, see dropLeftovers

	outdated string // why a static member has to trigger a rebalance, see staticJoin.finish
}

// announcementPrefix opens the user data: "gk" and the version.
var announcementPrefix = []byte{'g', 'k', 1}

// The reason goes to each member of the group, and other leaders may write anything.
const (
	maxAnnouncedReason = 512
	maxAnnouncement    = 4 << 10
)

func (a announcement) encode() []byte {
	if len(a.Reason) > maxAnnouncedReason {
		a.Reason = strings.ToValidUTF8(a.Reason[:maxAnnouncedReason], "") + " …"
	}
	body, err := json.Marshal(a)
	if err != nil {
		return nil // two strings can always be encoded
	}
	return append(bytes.Clone(announcementPrefix), body...)
}

// parseAnnouncement reads the user data of an assignment; what another client put there
// announces nobody.
func parseAnnouncement(data []byte) (a announcement) {
	body, ours := bytes.CutPrefix(data, announcementPrefix)
	if !ours || len(data) > maxAnnouncement || json.Unmarshal(body, &a) != nil {
		return announcement{}
	}
	return a
}

// SetAnnounce changes HooksConfig.Announce. On the leader, it triggers a
// rebalance to resend the assignments. On a follower, it takes effect when that
// member becomes the leader. To let KIP-848 members join, call
// SetAnnounce(false) on every member.
func (h *Hooks) SetAnnounce(on bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.announce == on {
		return
	}
	h.announce = on
	if h.adopted != nil || h.round != nil { // the plan that is adopted next may be on its way
		h.reasonLocked("Announce changed")
		h.callRoundLocked(0, "")
	}
}

func (h *Hooks) announces() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.announce
}

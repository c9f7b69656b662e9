package memberbytes

import (
	"encoding/base64"
	"encoding/binary"
	"math"
	"strings"
	"time"
)

// The value of the load entry is unpadded URL-safe base64 of:
//
//	version  uint8   1
//	flags    uint8   Limit in bits 0 and 1, then Keyed, Failing and Inherited
//	at       uint32  seconds since 1970
//	rate     uint16  logarithmic; see packNumber
//	cost     uint16  logarithmic
//	slots    uint16  logarithmic
//	error    uint8   percent
//
// A [Sizing] may follow, as seven uint16: needed, members, cost (logarithmic), ceiling, throughput
// (logarithmic), and ceilingLeft and age in seconds. If it has a floor, two more follow: floor and floorRate
// (logarithmic).
//
// Readers ignore other versions, unknown flags and further bytes.
const (
	loadVersion = 1
	loadSize    = 13
	sizingSize  = 14
	floorSize   = 4
	maxLoadText = 64

	limitMask     = 3
	flagKeyed     = 1 << 2
	flagFailing   = 1 << 3
	flagInherited = 1 << 4
)

// A Limit says what a member knows about the number of handler calls that it can serve at once.
type Limit uint8

const (
	// NoLimit means that concurrent calls have not slowed each other down. Load.Slots is a lower bound.
	NoLimit Limit = iota
	// SuspectedLimit means that Load.Slots calls were in flight all the time, so a limit would not show.
	SuspectedLimit
	// KnownLimit means that Load.Slots is the configured or measured limit.
	KnownLimit
)

// A Load is what the owner of a partition measured for AutoBalance.
type Load struct {
	At    time.Time // by the owner's clock. A partition without new records keeps its last entry.
	Rate  float64   // offsets appended per second; 0 if unknown
	Cost  float64   // handler seconds per offset; 0 if unknown
	Error float64   // the standard error of Cost, as a fraction of it

	Slots float64 // how many calls the owner serves at once; at least 1
	Limit Limit

	Keyed     bool // the partition's records are handled concurrently
	Failing   bool // many handler calls fail
	Inherited bool // an earlier owner measured Cost, Error, Slots and Limit

	Sizing Sizing // zero if the owner does not know it
}

// A Sizing is what the next leader needs to continue the estimate of the group's size.
type Sizing struct {
	Needed int // at least 1

	// The size of the group and the member seconds per offset, before partitions last moved. Both are positive.
	Members int
	Cost    float64

	Ceiling     int           // the size above which members were of no use; 0 if there is none
	Throughput  float64       // the offsets per second that the group could handle when the ceiling was set
	CeilingLeft time.Duration // until the ceiling expires, counted from the leader's update

	Floor     int     // the size from which a shrink saturated the members; 0 if there is none
	FloorRate float64 // the offsets per second at that time

	Age time.Duration // since the leader's update
}

// Demand returns the handler seconds that the partition needs per second.
func (l Load) Demand() float64 { return l.Rate * l.Cost }

// WithLoad adds the load.
func (m OffsetMetadata) WithLoad(l Load) OffsetMetadata { return m.with(keys.load, l.encode()) }

func (l Load) encode() string {
	flags := byte(l.Limit) & limitMask
	if l.Keyed {
		flags |= flagKeyed
	}
	if l.Failing {
		flags |= flagFailing
	}
	if l.Inherited {
		flags |= flagInherited
	}
	data := append(make([]byte, 0, loadSize+sizingSize+floorSize), loadVersion, flags)
	data = binary.BigEndian.AppendUint32(data, uint32(l.At.Unix()))
	for _, number := range [...]float64{l.Rate, l.Cost, l.Slots} {
		data = binary.BigEndian.AppendUint16(data, packNumber(number))
	}
	data = append(data, byte(min(math.Round(100*l.Error), math.MaxUint8)))
	if s := l.Sizing; s.Needed > 0 {
		whole := func(n int) uint16 { return uint16(min(max(n, 0), math.MaxUint16)) }
		for _, n := range [...]uint16{whole(s.Needed), whole(s.Members), packNumber(s.Cost), whole(s.Ceiling), packNumber(s.Throughput),
			whole(int(s.CeilingLeft.Seconds())), whole(int(s.Age.Seconds()))} {
			data = binary.BigEndian.AppendUint16(data, n)
		}
		if s.Floor > 0 {
			data = binary.BigEndian.AppendUint16(data, whole(s.Floor))
			data = binary.BigEndian.AppendUint16(data, packNumber(s.FloorRate))
		}
	}
	return base64.RawURLEncoding.EncodeToString(data)
}

// HasLoad reports whether m has a load entry, even one that this version cannot read.
func (m OffsetMetadata) HasLoad() bool { return strings.Contains(string(m), keys.load) }

// Load returns the load, or false if it is missing or invalid. All numbers are finite and not negative.
func (m OffsetMetadata) Load() (Load, bool) {
	text := m.value(keys.load)
	if len(text) > maxLoadText {
		return Load{}, false
	}
	data, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(data) < loadSize || data[0] != loadVersion {
		return Load{}, false
	}
	flags := data[1]
	number := func(at int) float64 { return unpackNumber(binary.BigEndian.Uint16(data[at:])) }
	return Load{
		At:   time.Unix(int64(binary.BigEndian.Uint32(data[2:])), 0),
		Rate: number(6), Cost: number(8), Slots: max(math.Round(number(10)), 1), Error: float64(data[12]) / 100,
		Limit: min(Limit(flags&limitMask), KnownLimit),
		Keyed: flags&flagKeyed != 0, Failing: flags&flagFailing != 0, Inherited: flags&flagInherited != 0,
		Sizing: readSizing(data[loadSize:]),
	}, true
}

func readSizing(data []byte) Sizing {
	if len(data) < sizingSize {
		return Sizing{}
	}
	field := func(i int) uint16 { return binary.BigEndian.Uint16(data[2*i:]) }
	if field(0) == 0 || field(1) == 0 || field(2) == 0 {
		return Sizing{}
	}
	s := Sizing{
		Needed: int(field(0)), Members: int(field(1)), Cost: unpackNumber(field(2)), Ceiling: int(field(3)), Throughput: unpackNumber(field(4)),
		CeilingLeft: time.Duration(field(5)) * time.Second, Age: time.Duration(field(6)) * time.Second,
	}
	if len(data) >= sizingSize+floorSize {
		s.Floor = int(field(7))
		s.FloorRate = unpackNumber(field(8))
	}
	return s
}

// packNumber returns 1024 × (log₂ x + 32), which covers 2⁻³² to 2³² in steps of 0.07%. 0 stands for 0.
func packNumber(x float64) uint16 {
	if !(x > 0) {
		return 0
	}
	return uint16(min(max(math.Round(1024*(math.Log2(x)+32)), 1), math.MaxUint16))
}

func unpackNumber(n uint16) float64 {
	if n == 0 {
		return 0
	}
	return math.Exp2(float64(n)/1024 - 32)
}

package deadletters

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

const (
	// maxKinds is the number of kinds that are reported. Twice as many are tracked.
	maxKinds = 1000
	// maxNameBytes bounds the topic and group of a kind, which come from untrusted headers.
	maxNameBytes = 1 << 10
)

// kinds counts records by topic, group and error, ignoring IDs in the error. It finds the most
// frequent kinds in bounded memory, with the Misra-Gries algorithm.
type kinds struct {
	families map[familyKey]*family
	rows     int   // total over all families
	evicted  int64 // records of evicted rows
}

type familyKey struct{ topic, group, between string }

// family holds the kinds whose errors differ only in numbers.
type family struct {
	between []string
	// seen holds the distinct numbers at each position. It is nil for a position
	// that is treated as an ID.
	seen []map[string]bool
	rows map[string]*row // by error
}

type row struct {
	numbers []string
	kind    Kind
	// credit is the number of records, less what evictions have charged.
	credit int64
}

func (k *kinds) add(record Record) {
	if k.rows == 2*maxKinds {
		k.evict()
	}
	kind := Kind{Group: clipped(record.Group)}
	if record.Origin != nil {
		kind.Topic = clipped(&record.Origin.Topic)
	}
	key := familyKey{topic: optionalKey(kind.Topic), group: optionalKey(kind.Group)}
	between, numbers := []string{""}, []string(nil)
	if record.Error != nil {
		between, numbers = split(*record.Error)
		key.between = "=" + strings.Join(between, "\x00")
	}
	f := k.families[key]
	if f == nil {
		f = &family{between: between, seen: make([]map[string]bool, len(numbers)), rows: map[string]*row{}}
		for i := range f.seen {
			f.seen[i] = map[string]bool{}
		}
		k.families[key] = f
	}
	if f.observe(numbers) {
		k.rows -= f.merge()
	}
	for i := range numbers {
		if f.seen[i] == nil {
			numbers[i] = anyNumber
		}
	}
	text := join(f.between, numbers)
	r := f.rows[text]
	if r == nil {
		if record.Error != nil {
			kind.Error = &text
		}
		r = &row{numbers: numbers, kind: kind}
		f.rows[text] = r
		k.rows++
	}
	r.kind.add(record)
	r.credit++
}

func clipped(name *string) *string {
	if name == nil || len(*name) <= maxNameBytes {
		return name
	}
	return new(strings.Clone(strings.ToValidUTF8((*name)[:maxNameBytes], "")))
}

// evict keeps the maxKinds rows with the most credit, and charges them the highest evicted credit.
// The charges add up to at most 1/maxKinds of all records, which bounds what a kind can lose.
func (k *kinds) evict() {
	rows := k.sorted(func(r *row) int64 { return r.credit })
	charge := rows[maxKinds].credit
	for _, r := range rows[:maxKinds] {
		r.credit -= charge
	}
	for _, r := range rows[maxKinds:] {
		r.credit = -1
		k.evicted += r.kind.Letters
	}
	maps.DeleteFunc(k.families, func(_ familyKey, f *family) bool {
		maps.DeleteFunc(f.rows, func(_ string, r *row) bool { return r.credit < 0 })
		return len(f.rows) == 0
	})
	k.rows = maxKinds
}

// observe records an error's numbers, and reports whether a position is now treated
// as an ID.
func (f *family) observe(numbers []string) (tooMany bool) {
	for i, number := range numbers {
		if f.seen[i] == nil {
			continue
		}
		f.seen[i][number] = true
		if len(f.seen[i]) > maxDistinctNumbers || number == anyNumber {
			f.seen[i], tooMany = nil, true
		}
	}
	return tooMany
}

// merge combines rows that have become identical, and returns the number
// removed.
func (f *family) merge() (fewer int) {
	before := f.rows
	f.rows = map[string]*row{}
	for _, r := range before {
		for i := range r.numbers {
			if f.seen[i] == nil {
				r.numbers[i] = anyNumber
			}
		}
		text := join(f.between, r.numbers)
		if same := f.rows[text]; same != nil {
			same.kind.merge(r.kind)
			same.credit += r.credit
			continue
		}
		r.kind.Error = &text
		f.rows[text] = r
	}
	return len(before) - len(f.rows)
}

// list returns the most frequent kinds by descending count, and the number of records not counted in
// them.
func (k *kinds) list() (top []Kind, others int64) {
	top = []Kind{}
	others = k.evicted
	for i, r := range k.sorted(func(r *row) int64 { return r.kind.Letters }) {
		if i < maxKinds {
			top = append(top, r.kind)
		} else {
			others += r.kind.Letters
		}
	}
	return top, others
}

// sorted returns all rows by descending weight, and then by name.
func (k *kinds) sorted(weight func(*row) int64) []*row {
	var all []*row
	for _, f := range k.families {
		all = slices.AppendSeq(all, maps.Values(f.rows))
	}
	slices.SortFunc(all, func(a, b *row) int {
		return cmp.Or(cmp.Compare(weight(b), weight(a)), compareOptional(a.kind.Topic, b.kind.Topic),
			compareOptional(a.kind.Group, b.kind.Group), compareOptional(a.kind.Error, b.kind.Error))
	})
	return all
}

// compareOptional sorts nil first.
func compareOptional(a, b *string) int {
	if a == nil || b == nil {
		return cmp.Compare(optionalKey(a), optionalKey(b))
	}
	return cmp.Compare(*a, *b)
}

// optionalKey maps nil and "" to different keys.
func optionalKey(text *string) string {
	if text == nil {
		return ""
	}
	return "=" + *text
}

func (k *Kind) add(record Record) {
	offset := record.Offset // a pointer into record would retain its data
	single := Kind{Letters: 1, First: record.Written, Last: record.Written, Example: Place{Partition: record.Partition, Offset: &offset}}
	if record.Replays > 0 {
		single.Replayed = 1
	}
	k.merge(single)
}

func (k *Kind) merge(other Kind) {
	isLatest := other.Last != nil && (k.Last == nil || !other.Last.Before(*k.Last))
	if k.Letters == 0 || isLatest {
		k.Last, k.Example = other.Last, other.Example
	}
	if other.First != nil && (k.First == nil || other.First.Before(*k.First)) {
		k.First = other.First
	}
	k.Letters += other.Letters
	k.Replayed += other.Replayed
}

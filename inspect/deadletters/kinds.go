package deadletters

import (
	"cmp"
	"slices"
	"strings"
)

// maxKinds bounds memory use. Records of further kinds are counted in Others.
const maxKinds = 1000

// kinds counts records by topic, group and error, ignoring IDs in the error.
type kinds struct {
	families map[familyKey]*family
	rows     int // total over all families
	others   int64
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
}

func (k *kinds) add(letter Letter) {
	kind := Kind{Group: letter.Group}
	key := familyKey{group: optionalKey(letter.Group), between: optionalKey(letter.Error)}
	if letter.Origin != nil {
		topic := letter.Origin.Topic
		kind.Topic, key.topic = &topic, optionalKey(&topic)
	}
	between, numbers := []string{""}, []string(nil)
	if letter.Error != nil {
		between, numbers = split(*letter.Error)
		key.between = "=" + strings.Join(between, "\x00")
	}
	f := k.families[key]
	if f == nil {
		if k.rows == maxKinds {
			k.others++
			return
		}
		f = &family{between: between, seen: make([]map[string]bool, len(numbers)), rows: map[string]*row{}}
		for i := range f.seen {
			f.seen[i] = map[string]bool{}
		}
		k.families[key] = f
	}
	if f.see(numbers) {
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
		if k.rows == maxKinds {
			k.others++
			return
		}
		if letter.Error != nil {
			kind.Error = &text
		}
		r = &row{numbers, kind}
		f.rows[text] = r
		k.rows++
	}
	r.kind.add(letter)
}

// see records an error's numbers, and reports whether a position is now treated
// as an ID.
func (f *family) see(numbers []string) (tooMany bool) {
	for i, number := range numbers {
		if f.seen[i] == nil {
			continue
		}
		if f.seen[i][number] = true; len(f.seen[i]) > maxDistinctNumbers || number == anyNumber {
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
			continue
		}
		r.kind.Error = &text
		f.rows[text] = r
	}
	return len(before) - len(f.rows)
}

// list returns the kinds by descending count.
func (k *kinds) list() []Kind {
	all := []Kind{}
	for _, f := range k.families {
		for _, r := range f.rows {
			all = append(all, r.kind)
		}
	}
	slices.SortFunc(all, func(a, b Kind) int {
		return cmp.Or(cmp.Compare(b.Letters, a.Letters), cmp.Compare(optionalKey(a.Topic), optionalKey(b.Topic)),
			cmp.Compare(optionalKey(a.Group), optionalKey(b.Group)), cmp.Compare(optionalKey(a.Error), optionalKey(b.Error)))
	})
	return all
}

// optionalKey maps nil and "" to different keys.
func optionalKey(text *string) string {
	if text == nil {
		return ""
	}
	return "=" + *text
}

func (k *Kind) add(letter Letter) {
	offset := letter.Offset // a pointer into letter would retain its record
	one := Kind{Letters: 1, First: letter.Written, Last: letter.Written, Example: Place{Partition: letter.Partition, Offset: &offset}}
	if letter.Replays > 0 {
		one.Replayed = 1
	}
	k.merge(one)
}

func (k *Kind) merge(other Kind) {
	if k.Letters == 0 || other.Last != nil && (k.Last == nil || !other.Last.Before(*k.Last)) {
		k.Last, k.Example = other.Last, other.Example
	}
	if other.First != nil && (k.First == nil || other.First.Before(*k.First)) {
		k.First = other.First
	}
	k.Letters += other.Letters
	k.Replayed += other.Replayed
}

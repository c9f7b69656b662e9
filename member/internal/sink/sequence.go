package sink

import (
	"iter"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// A stream is the parts of a partition that are drained together.
type stream struct {
	source   kgox.TopicPartition
	draining <-chan struct{}
}

// An item is a part, or a piece of one.
type item interface{ part() *part }

// A sequence is a list with an index by stream. With ByKey, each waiting record is an item, so an outage must
// not search the list. The zero value is empty.
type sequence[T item] struct {
	all     list[T]
	len     int
	streams map[stream]*list[T] // may omit items that have ended
	pushes  int64
}

type entry[T item] struct {
	item     T
	rank     int64 // ascends along the list
	inAll    link[T]
	inStream link[T]
}

func sequenceOf[T item](items []T) *sequence[T] {
	s := new(sequence[T])
	for _, item := range items {
		s.pushBack(item)
	}
	return s
}

func (s *sequence[T]) pushBack(item T) *entry[T] {
	e, indexed := s.newEntry(item)
	s.all.insert(&e.inAll, s.all.last, nil)
	indexed.insert(&e.inStream, indexed.last, nil)
	return e
}

func (s *sequence[T]) pushFront(item T) {
	e, indexed := s.newEntry(item)
	e.rank = -e.rank
	s.all.insert(&e.inAll, nil, s.all.first)
	indexed.insert(&e.inStream, nil, indexed.first)
}

// newEntry returns an entry with the highest rank, which the caller has to insert, and the list of its stream.
func (s *sequence[T]) newEntry(item T) (*entry[T], *list[T]) {
	s.len++
	s.pushes++
	e := &entry[T]{item: item, rank: s.pushes}
	e.inAll.entry = e
	e.inStream.entry = e

	if s.streams == nil {
		s.streams = make(map[stream]*list[T])
	}
	key := item.part().stream
	indexed := s.streams[key]
	if indexed == nil {
		indexed = new(list[T])
		s.streams[key] = indexed
	}
	return e, indexed
}

// first requires an item.
func (s *sequence[T]) first() *entry[T] { return s.all.first.entry }

func (s *sequence[T]) remove(e *entry[T]) {
	s.len--
	s.all.remove(&e.inAll)
	s.unindex(e)
}

func (s *sequence[T]) unindex(e *entry[T]) {
	indexed := e.inStream.list
	if indexed == nil {
		return
	}
	indexed.remove(&e.inStream)
	if indexed.first == nil {
		delete(s.streams, e.item.part().stream)
	}
}

// heads yields the first unfinished entry of each stream, in any order.
func (s *sequence[T]) heads() iter.Seq[*entry[T]] {
	return func(yield func(*entry[T]) bool) {
		for _, indexed := range s.streams {
			for indexed.first != nil && indexed.first.entry.item.part().hasEnded() {
				s.unindex(indexed.first.entry)
			}
			if indexed.first != nil && !yield(indexed.first.entry) {
				return
			}
		}
	}
}

// oldest returns the first unfinished entry of any partition but the excepted ones, or nil.
func (s *sequence[T]) oldest(except partitionSet) (found *entry[T]) {
	for e := range s.heads() {
		isOlder := found == nil || e.rank < found.rank
		if isOlder && !except[e.item.part().source] {
			found = e
		}
	}
	return found
}

// watched returns the unfinished parts that are draining, and one of each other stream. It may add ended parts.
func (s *sequence[T]) watched() (parts []*part) {
	for head := range s.heads() {
		p := head.item.part()
		parts = append(parts, p)
		if !xsync.Closed(p.draining) {
			continue
		}
		for l := head.inStream.next; l != nil; l = l.next {
			parts = append(parts, l.entry.item.part())
		}
	}
	return parts
}

func (s *sequence[T]) items() []T {
	items := make([]T, 0, s.len)
	for l := s.all.first; l != nil; l = l.next {
		items = append(items, l.entry.item)
	}
	return items
}

// A list is doubly linked. Unlike container/list, it allocates nothing, because an entry holds its own links.
type list[T item] struct{ first, last *link[T] }

type link[T item] struct {
	entry          *entry[T]
	list           *list[T] // nil once it is removed
	previous, next *link[T]
}

func (l *list[T]) insert(added, previous, next *link[T]) {
	added.list = l
	l.connect(previous, added)
	l.connect(added, next)
}

func (l *list[T]) remove(removed *link[T]) {
	l.connect(removed.previous, removed.next)
	*removed = link[T]{}
}

// connect makes two links neighbors. nil stands for an end of the list.
func (l *list[T]) connect(previous, next *link[T]) {
	if previous == nil {
		l.first = next
	} else {
		previous.next = next
	}
	if next == nil {
		l.last = previous
	} else {
		next.previous = previous
	}
}

package assign

import "slices"

// A sieve calls the rule of Prefer or Require, and numbers the sets of members that it accepts. Most rules accept
// few distinct sets, so the work after the calls does not grow with members times partitions.
type sieve struct {
	rule  func(Candidate) bool
	shown Group // in the order of the index

	sets    [][]int32        // number → members, ascending
	numbers map[string]int32 // by bitmap, which has a bit for each member of the group
	width   int              // of a bitmap, in bytes
	bitmaps []byte           // reused
}

// siftedTogether is how many partitions the rule sees in a row with one member, which stays in the CPU's cache.
const siftedTogether = 128

func newSieve(p *problem, rule func(Candidate) bool) *sieve {
	width := (len(p.ix.members) + 7) / 8
	return &sieve{
		rule: rule, shown: p.shownToRule(),
		numbers: make(map[string]int32), width: width, bitmaps: make([]byte, siftedTogether*width),
	}
}

// sift calls the rule for each of the partitions with each of the members. It writes the numbers of the accepted
// sets to accepted, which is indexed by partition.
func (s *sieve) sift(topic Topic, partitions, members, accepted []int32) {
	candidate := Candidate{Topic: topic}
	for some := range slices.Chunk(partitions, siftedTogether) {
		clear(s.bitmaps[:len(some)*s.width])
		for _, m := range members {
			candidate.Member = s.shown.Members[m]
			at, bit := bitOf(m)
			for _, n := range some {
				candidate.Partition = n
				if s.rule(candidate) {
					s.bitmaps[at] |= bit
				}
				at += s.width
			}
		}
		for i, n := range some {
			accepted[n] = s.numberOfBitmap(s.bitmaps[i*s.width:][:s.width], members)
		}
	}
}

// numberOf returns the number of a set of members.
func (s *sieve) numberOf(members []int32) int32 {
	bitmap := s.bitmaps[:s.width]
	clear(bitmap)
	for _, m := range members {
		at, bit := bitOf(m)
		bitmap[at] |= bit
	}
	return s.numberOfBitmap(bitmap, members)
}

// numberOfBitmap returns the number of a subset of members.
func (s *sieve) numberOfBitmap(bitmap []byte, members []int32) int32 {
	number, known := s.numbers[string(bitmap)]
	if known {
		return number
	}
	set := slices.DeleteFunc(slices.Clone(members), func(m int32) bool {
		at, bit := bitOf(m)
		return bitmap[at]&bit == 0
	})
	number = int32(len(s.sets))
	s.numbers[string(bitmap)] = number
	s.sets = append(s.sets, slices.Clone(set)) // without the spare capacity
	return number
}

func bitOf(member int32) (at int, bit byte) { return int(member / 8), 1 << (member % 8) }

// restrictUnit makes a set the eligible members of a unit. kinds has the kind of each set that the lane uses so far.
func (p *problem) restrictUnit(l *lane, unit int32, s *sieve, set int32, kinds map[int32]int32) {
	if _, known := kinds[set]; !known {
		kinds[set] = p.newKind(l, s.sets[set])
	}
	l.setKind(unit, kinds[set])
	p.restricted = true
}

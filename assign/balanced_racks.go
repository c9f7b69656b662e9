package assign

import (
	"encoding/binary"
	"slices"
)

// racks records which units are rack-local to which members. Units that are local to the same racks
// share a rack set.
type racks struct {
	ofMember []int32   // member → rack, or unassigned
	count    int       // number of distinct member racks
	sets     [][]int32 // set → racks, ascending; set 0 is empty
	local    []bool    // set × count + rack
	set      [][]int32 // lane → unit → set
}

// newRacks returns nil if no partition is local to any member. With followers, any replica makes a
// partition local; otherwise only the leader does. A co-partitioned unit uses the racks of its
// first topic.
func newRacks(p *problem, followers bool) *racks {
	numbers := make(map[string]int32)
	r := &racks{}
	for _, member := range p.ix.members {
		if _, known := numbers[member.Rack]; !known && member.Rack != "" {
			numbers[member.Rack] = int32(len(numbers))
		}
	}
	r.count = len(numbers)
	units, any := 0, false
	for i := range p.lanes {
		units += int(p.lanes[i].size)
		any = any || len(p.ix.topics[p.lanes[i].topics[0]].Racks) > 0
	}
	if r.count == 0 || !any {
		return nil
	}
	r.ofMember = make([]int32, len(p.ix.members))
	for m, member := range p.ix.members {
		r.ofMember[m] = unassigned
		if n, known := numbers[member.Rack]; known {
			r.ofMember[m] = n
		}
	}
	r.sets = [][]int32{nil}
	bySet := map[string]int32{"": 0}
	byRack := make(map[string]int32) // a shortcut for the common case of one replica that counts
	all := make([]int32, units)
	var set []int32
	var key []byte
	for i := range p.lanes {
		r.set = append(r.set, all[:p.lanes[i].size])
		all = all[p.lanes[i].size:]
		for u, replicas := range p.ix.topics[p.lanes[i].topics[0]].Racks {
			if u >= len(r.set[i]) {
				break
			}
			if !followers {
				replicas = replicas[:min(1, len(replicas))]
			}
			if len(replicas) == 1 {
				if n, known := byRack[replicas[0]]; known {
					r.set[i][u] = n
					continue
				}
			}
			set = set[:0]
			for _, rack := range replicas {
				if n, known := numbers[rack]; known {
					set = append(set, n)
				}
			}
			slices.Sort(set)
			set = slices.Compact(set)
			key = key[:0]
			for _, n := range set {
				key = binary.LittleEndian.AppendUint32(key, uint32(n))
			}
			n, known := bySet[string(key)]
			if !known {
				n = int32(len(r.sets))
				bySet[string(key)] = n
				r.sets = append(r.sets, slices.Clone(set))
			}
			r.set[i][u] = n
			if len(replicas) == 1 {
				byRack[replicas[0]] = n
			}
		}
	}
	if len(r.sets) == 1 {
		return nil
	}
	r.local = make([]bool, len(r.sets)*r.count)
	for s, set := range r.sets {
		for _, n := range set {
			r.local[s*r.count+int(n)] = true
		}
	}
	return r
}

// isLocal reports whether units of the set are local to the member.
func (r *racks) isLocal(set, member int32) bool {
	rack := r.ofMember[member]
	return rack != unassigned && r.local[int(set)*r.count+int(rack)]
}

package inspect

import (
	"context"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// transactTimeout keeps another group's hung coordinator from delaying the answer for long.
const transactTimeout = 2 * time.Second

// neverJoined reports whether a group only stores offsets. Its first member would have set a protocol type.
func neverJoined(group *Group) bool {
	return group.State != nil && group.ProtocolType == nil && len(group.Members) == 0
}

// relateTransactGroups sets TransactOf, and TransactGroup if the second group is listed. The listing may lack
// other groups if these are named.
func relateTransactGroups(groups map[string]*Group, listing rpc.Listing, named bool) {
	for name, group := range groups {
		if own, ok := strings.CutSuffix(name, memberbytes.TransactSuffix); ok && neverJoined(group) && (named || groups[own] != nil) {
			group.TransactOf = &own
		}
		second := name + memberbytes.TransactSuffix
		if listed, ok := listing.Groups[second]; ok && listed.ProtocolType == "" {
			group.TransactGroup = &second
		}
	}
}

// findTransactGroups sets TransactGroup for named groups, whose listing ends as soon as they are found. Only
// groups that use RunPartitions can have one.
func (l *lagReader) findTransactGroups(ctx context.Context) {
	var seconds []string
	for _, name := range wire.SortedKeys(l.groups) {
		if commits := l.commits[name].Value; l.groups[name].TransactGroup == nil && commits != nil && commits.Claimed() {
			seconds = append(seconds, name+memberbytes.TransactSuffix)
		}
	}
	if len(seconds) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, transactTimeout)
	defer cancel()
	for name, second := range l.in.describeAs(ctx, wire.TypeClassic, seconds, nil) {
		if second.err == nil && second.group != nil && neverJoined(second.group) {
			l.groups[strings.TrimSuffix(name, memberbytes.TransactSuffix)].TransactGroup = &name
		}
	}
}

package group

import (
	"cmp"
	"slices"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
)

// warmUpTable lists the partitions that members are preparing.
func warmUpTable(t *output.Table, row func(string, ...string), groups []inspect.Group, who func(string) string) {
	first := true
	for _, g := range groups {
		for _, m := range g.Members {
			for _, w := range m.WarmUps {
				if first {
					t.Gap()
					t.OmitIfAll("no", "READY")
					t.OmitIfNarrow("SINCE", "FROM")
					row("GROUP", "WARMING-UP", "FROM", "SINCE", "READY", "PARTITIONS")
					first = false
				}
				from := output.Unknown
				if owner, ok := ownerOf(g, w); ok {
					from = who(owner)
				}
				row(output.Name(g.Group), who(m.ID), from, t.Time(cmp.Or(w.Since, g.Since)), output.YesNo(&w.Ready), output.Assignment(w.Partitions))
			}
		}
	}
}

// ownerOf returns the member that joined with the partitions of a warm-up, which all have the same owner.
func ownerOf(g inspect.Group, w inspect.WarmUp) (id string, ok bool) {
	first := w.Partitions[0]
	owns := func(tp inspect.TopicPartitions) bool {
		return tp.Topic == first.Topic && slices.Contains(tp.Partitions, first.Partitions[0])
	}
	for _, m := range g.Members {
		if slices.ContainsFunc(m.Owned, owns) {
			return m.ID, true
		}
	}
	return "", false
}

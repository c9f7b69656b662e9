package inspect

import (
	"strings"
	"testing"

	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

func TestConsumersThatOnlyWholeTopicsReports(t *testing.T) {
	none, some := []TopicPartitions{}, []TopicPartitions{{Topic: "other", Partitions: []int32{0}}}
	for name, test := range map[string]struct {
		groupType, protocolType, state string
		member                         Member
		want                           string
	}{
		"custom protocol, rebalancing": {"classic", "own", "PreparingRebalance", Member{}, "during a rebalance"},
		"custom protocol, stable":      {"classic", "own", "Stable", Member{}, ""},
		"Connect workers":              {"classic", offsetslog.ProtocolConnect, "PreparingRebalance", Member{}, ""},
		"election":                     {"classic", memberbytes.ElectionProtocolType, "CompletingRebalance", Member{}, ""},
		"pattern, assigning":           {"consumer", "consumer", "Assigning", Member{Assigned: some}, "during a rebalance"},
		"pattern, unresolved":          {"consumer", "consumer", "Stable", Member{Assigned: none}, "by pattern"},
		"pattern, reconciling":         {"consumer", "consumer", "Reconciling", Member{Assigned: none, Target: some}, ""},
		"pattern, stable":              {"consumer", "consumer", "Stable", Member{Assigned: some}, ""},
		"named topic, unassigned":      {"consumer", "consumer", "Stable", Member{Topics: []string{"other"}, Assigned: none}, ""},
	} {
		group := &Group{Type: &test.groupType, ProtocolType: &test.protocolType, State: &test.state, Members: []Member{test.member}}
		for wholeTopics, want := range map[bool]string{false: "", true: test.want} {
			got := whyUndetermined(group, wholeTopics)
			if (got == "") != (want == "") || !strings.Contains(got, want) {
				t.Errorf("%s with WholeTopics %v: got the reason %q, want %q", name, wholeTopics, got, want)
			}
		}
	}
}

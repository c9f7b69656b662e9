package metrics

import (
	"fmt"
	"maps"
	"slices"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/problem"
)

// partAge is the part under which groupkit_look_problems counts the causes of unread ages, and the topics where
// READ or DESCRIBE_CONFIGS is denied.
const partAge = "age"

// applyDenials updates the topics whose age or retention is denied, and returns the new ones. Polls
// read them only for partitions with lag, so a topic stays denied until a poll reads one of its
// records without a denial, or no exported group consumes it. The caller holds e.mu.
func (e *Exporter) applyDenials(denials []inspect.Problem, groups map[string]*inspect.Group) (fresh []string) {
	denied := map[string]bool{}
	for _, p := range denials {
		denied[p.Target] = true
	}
	if len(denied)+len(e.denied) == 0 {
		return nil
	}
	read := readTopics(groups)
	for topic := range e.denied {
		if !read[topic] {
			denied[topic] = true
		}
	}
	consumed := e.consumedTopics()
	maps.DeleteFunc(denied, func(topic string, _ bool) bool { return !consumed[topic] })
	for _, topic := range slices.Sorted(maps.Keys(denied)) {
		if !e.denied[topic] {
			fresh = append(fresh, topic)
		}
	}
	e.denied = denied
	return fresh
}

// readTopics returns the topics in which a poll read a record.
func readTopics(groups map[string]*inspect.Group) map[string]bool {
	topics := map[string]bool{}
	for _, g := range groups {
		for _, row := range g.Lag.Partitions {
			if row.Next != nil {
				topics[row.Topic] = true
			}
		}
	}
	return topics
}

// consumedTopics returns the topics that count toward the age of an exported group. The caller holds e.mu.
func (e *Exporter) consumedTopics() map[string]bool {
	topics := map[string]bool{}
	for _, g := range e.groups {
		if g.excluded || e.isHidden(g) {
			continue
		}
		for key, p := range g.partitions {
			if !p.unsubscribed {
				topics[key.Topic] = true
			}
		}
	}
	return topics
}

// logDenials logs the topics that [Exporter.applyDenials] returned.
func (e *Exporter) logDenials(topics []string) {
	if len(topics) == 0 {
		return
	}
	message := fmt.Sprintf("cannot read the age or the retention of records in %s, so GroupLate or RecordsLostSoon cannot fire for them; "+
		"grant READ and DESCRIBE_CONFIGS on the topics, or pass --no-age or --skip-topic-configs", problem.FewOf(topics))
	e.options.Logger.Warn(message, "part", partAge, "reason", inspect.CodeNotAuthorized)
}

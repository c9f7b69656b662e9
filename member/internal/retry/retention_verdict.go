package retry

import (
	"fmt"
	"strings"
	"time"

	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/request"
)

// A destination is a topic that holds failed records.
type destination struct {
	name   string
	role   string        // for errors
	event  events.Kind   // empty for the replay topic
	delay  time.Duration // 0 unless it is a retry topic
	source string        // "" unless it is a retry topic
}

func (c *Config) destinations() (all []destination) {
	if c.DeadLetterTopic != "" {
		all = append(all, destination{name: c.DeadLetterTopic, role: "dead-letter", event: events.DeadLetterTopic})
	}
	for _, t := range c.all() {
		all = append(all, destination{name: t.Name, role: "retry", event: events.RetryTopic, delay: t.delay, source: t.Source})
	}
	if c.ReplayTopic != "" {
		all = append(all, destination{name: c.ReplayTopic, role: "replay"})
	}
	return all
}

// A verdict is what is known about the configs of a destination.
type verdict struct {
	finding finding
	problem error     // set for the findings from tolerated on
	expires time.Time // when the finding has to be checked again

	// Since the last successful check.
	denial       error           // of the last check, if a grant would cure it
	denials      request.Denials // the checks that the brokers refused
	waitingSince time.Time       // when a write first had to wait, while unknown
}

// A finding says whether a destination keeps its records. A failed check changes only unknown, to unchecked.
type finding int

const (
	unknown   finding = iota // writes wait for a check, for up to checkPatience
	unchecked                // the configs cannot be read, and writes go ahead
	keeps
	tolerated // it may delete records, but the brokers may allow no better setting, so the problem is only logged
	risky     // it may delete records, and the problem is in Health
	discards  // writes wait until the problem is fixed
)

// judge returns the verdict for the destination's configs. It calls sourceConfigs only if it needs them.
func (d destination) judge(configs request.Configs, sourceConfigs func() (request.Configs, error)) verdict {
	discarding := func(format string, args ...any) verdict {
		problem := fmt.Errorf("%s topic %q has %s", d.role, d.name, fmt.Sprintf(format, args...))
		return verdict{finding: discards, problem: problem, expires: time.Now().Add(discardingMaxAge)}
	}
	if policy := configs.Text("cleanup.policy"); strings.Contains(policy, "compact") {
		return discarding("cleanup.policy=%s, which keeps only the last record of each key; set cleanup.policy=delete", policy)
	}
	v := verdict{finding: keeps, expires: time.Now().Add(checkInterval)}
	if d.delay == 0 {
		return v
	}
	if millis, limited := configs.Limit("retention.ms"); limited && millis < d.delay.Milliseconds() {
		return discarding("retention.ms=%d, which deletes records before their delay of %s ends; set retention.ms to at least %d",
			millis, d.delay, (d.delay + retryRetention).Milliseconds())
	}
	bytes, limited := configs.Limit("retention.bytes")
	if !limited {
		return v
	}
	v.problem = fmt.Errorf("retry topic %q has retention.bytes=%d, which can delete records before they are retried; set retention.bytes=-1, or else to that of topic %q",
		d.name, bytes, d.source)
	source, err := sourceConfigs()
	sourceBytes, isSourceLimited := source.Limit("retention.bytes")
	v.finding = risky
	// createTopic falls back to the source's limit if the brokers require one.
	if request.IsFatal(err) || (isSourceLimited && bytes >= sourceBytes) {
		v.finding = tolerated
	}
	return v
}

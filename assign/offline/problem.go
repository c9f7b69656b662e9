package offline

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/groupkit/groupkit/assign"
)

// A Problem is one input line: a group, and the assignors to run on it.
type Problem struct {
	// ID is copied to the result to identify the line. It need not be unique.
	ID string

	// Group is the input to the assignors. Its ownership claims may be stale,
	// and its members may subscribe to topics that it does not list.
	Group assign.Group

	// Assignors names the assignors to run; nil means "balanced". The function
	// [Assignors] returns the valid names.
	Assignors []string

	// Options configure the "balanced" assignor.
	Options Options
}

// Size limits per problem, so that a short input line cannot exhaust memory.
const (
	// MaxPartitions limits the total number of partitions across all topics.
	MaxPartitions = 10_000_000
	// MaxPairs limits the number of members multiplied by the number of topics,
	// whether or not the members subscribe to those topics.
	MaxPairs = 100_000_000
)

// Check returns an error if p is invalid. The error lists everything that is
// wrong: errors from [assign.Group.Check] and [Build], an empty assignor list,
// and an exceeded size limit.
func (p Problem) Check() error {
	errs := []error{p.Group.Check()}
	partitions := int64(0)
	for i := range p.Group.Topics {
		partitions += int64(p.Group.Topics[i].Partitions)
	}
	if partitions > MaxPartitions {
		errs = append(errs, fmt.Errorf("the topics have %d partitions in total, above the limit of %d; plan for fewer topics at a time", partitions, MaxPartitions))
	}
	if pairs := int64(len(p.Group.Topics)) * int64(len(p.Group.Members)); pairs > MaxPairs {
		errs = append(errs, fmt.Errorf("%d members and %d topics make %d pairs, above the limit of %d; plan for fewer topics at a time", len(p.Group.Members), len(p.Group.Topics), pairs, MaxPairs))
	}
	if p.Assignors != nil && len(p.Assignors) == 0 {
		errs = append(errs, errors.New("assignors is empty; list at least one, or omit it to use balanced"))
	}
	for _, name := range p.assignors() {
		if _, err := Build(name, p.Options); err != nil {
			errs = append(errs, err)
			break // invalid options would repeat the error for every assignor
		}
	}
	return errors.Join(errs...)
}

// Warnings describes likely mistakes that do not make p invalid. It returns one
// message for each subscribed topic that the group does not list, in input order.
func (p Problem) Warnings() (warnings []string) {
	known := make(map[string]bool, len(p.Group.Topics))
	for i := range p.Group.Topics {
		known[p.Group.Topics[i].Name] = true
	}
	for i := range p.Group.Members {
		m := &p.Group.Members[i]
		for _, topic := range m.Topics {
			if !known[topic] {
				known[topic] = true
				warnings = append(warnings, fmt.Sprintf("the member %.255q subscribes to the topic %q, which is not in topics, so it gets no partitions of it; correct the name, or add the topic", m.ID, topic))
			}
		}
	}
	return warnings
}

func (p Problem) assignors() []string {
	if p.Assignors == nil {
		return []string{"balanced"}
	}
	return p.Assignors
}

// MarshalJSON encodes p as an input line, without a trailing newline. Options
// with default values are omitted.
func (p Problem) MarshalJSON() ([]byte, error) {
	line := struct {
		ID        string          `json:"id"`
		Topics    []assign.Topic  `json:"topics"`
		Members   []assign.Member `json:"members"`
		Assignors []string        `json:"assignors,omitempty"`
		Options   *optionsLine    `json:"options,omitempty"`
	}{p.ID, p.Group.Topics, p.Group.Members, p.Assignors, p.Options.line()}
	if line.Topics == nil {
		line.Topics = []assign.Topic{}
	}
	line.Members = append([]assign.Member{}, line.Members...)
	for i := range line.Members {
		if line.Members[i].Topics == nil {
			line.Members[i].Topics = []string{}
		}
	}
	return json.Marshal(line)
}

// UnmarshalJSON decodes the format that [Parse] accepts.
func (p *Problem) UnmarshalJSON(line []byte) error {
	parsed, err := Parse(line)
	if err == nil {
		*p = parsed
	}
	return err
}

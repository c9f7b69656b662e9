package offline

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"

	"github.com/groupkit/groupkit/assign"
)

// An inputLine is the JSON form of a Problem. Its types redeclare only the fields of package assign in which
// null, an omitted field and the zero value differ.
type inputLine struct {
	ID        *string       `json:"id"`
	Topics    []inputTopic  `json:"topics"`
	Members   []inputMember `json:"members"`
	Assignors []string      `json:"assignors"`
	Options   optionsLine   `json:"options"`
}

type inputTopic struct {
	assign.Topic
	Partitions nullable[int32] `json:"partitions"`
	Weights    []*float64      `json:"weights"`
	Racks      [][]*string     `json:"racks"`
}

type inputMember struct {
	assign.Member
	Owned   []inputPartitions `json:"owned"`
	Refused []inputPartitions `json:"refused"`
}

type inputPartitions struct {
	Topic      *string           `json:"topic"`
	Partitions nullable[[]int32] `json:"partitions"`
}

// A nullable is a required field that may be null.
type nullable[T any] struct {
	isGiven bool
	value   T
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (n *nullable[T]) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	n.isGiven = true
	return json.UnmarshalDecode(decoder, &n.value)
}

func missing(where, field string) error {
	return fmt.Errorf("%s has no %q; the field is required", where, field)
}

func (in inputLine) problem() (Problem, error) {
	if in.ID == nil {
		return Problem{}, missing("the line", "id")
	}
	if in.Topics == nil {
		return Problem{}, missing("the line", "topics")
	}
	options, err := in.Options.options()
	if err != nil {
		return Problem{}, err
	}
	p := Problem{ID: *in.ID, Assignors: in.Assignors, Options: options}
	p.Group.Topics, p.Group.Members = emptyLike[assign.Topic](in.Topics), emptyLike[assign.Member](in.Members)
	for i, t := range in.Topics {
		if !t.Partitions.isGiven {
			return Problem{}, missing(fmt.Sprintf("topics[%d]", i), "partitions")
		}
		p.Group.Topics = append(p.Group.Topics, t.topic())
	}
	for i, m := range in.Members {
		member, err := m.member(fmt.Sprintf("members[%d]", i))
		if err != nil {
			return Problem{}, err
		}
		p.Group.Members = append(p.Group.Members, member)
	}
	return p, nil
}

func (in inputTopic) topic() assign.Topic {
	t := in.Topic
	t.Partitions = in.Partitions.value
	t.Weights = withMedian(in.Weights)
	for _, replicas := range in.Racks {
		racks := emptyLike[string](replicas)
		for _, rack := range replicas {
			racks = append(racks, valueOr(rack, ""))
		}
		t.Racks = append(t.Racks, racks)
	}
	return t
}

// withMedian gives each null weight the median of the others, like weights missing from the end of the list.
func withMedian(weights []*float64) []float64 {
	var known []float64
	for _, weight := range weights {
		if weight != nil {
			known = append(known, *weight)
		}
	}
	if len(known) == len(weights) || len(known) == 0 {
		return known
	}
	others := assign.Topic{Partitions: int32(len(known)) + 1, Weights: known}
	median := others.EffectiveWeights()[len(known)]
	all := make([]float64, len(weights))
	for i, weight := range weights {
		all[i] = valueOr(weight, median)
	}
	return all
}

// member converts the member at the path where.
func (in inputMember) member(where string) (m assign.Member, err error) {
	m = in.Member
	if m.Topics == nil {
		return m, missing(where, "topics")
	}
	if m.Owned, err = topicPartitions(where+".owned", in.Owned); err != nil {
		return m, err
	}
	m.Refused, err = topicPartitions(where+".refused", in.Refused)
	return m, err
}

func topicPartitions(where string, list []inputPartitions) (all []assign.TopicPartitions, _ error) {
	for i, in := range list {
		if in.Topic == nil {
			return nil, missing(fmt.Sprintf("%s[%d]", where, i), "topic")
		}
		if !in.Partitions.isGiven {
			return nil, missing(fmt.Sprintf("%s[%d]", where, i), "partitions")
		}
		all = append(all, assign.TopicPartitions{Topic: *in.Topic, Partitions: in.Partitions.value})
	}
	return all, nil
}

// options is the inverse of Options.line. It rejects values that could be misread as "no moves" or "no partitions".
func (l optionsLine) options() (Options, error) {
	if l.MaxMoves != nil && *l.MaxMoves == 0 {
		return Options{}, errors.New("options.maxMoves is 0; use 1 or more, or omit it for no limit")
	}
	for i, pin := range l.Pins {
		if pin.Topic == "" {
			return Options{}, missing(fmt.Sprintf("options.pins[%d]", i), "topic")
		}
		if pin.Partitions != nil && len(pin.Partitions) == 0 {
			return Options{}, fmt.Errorf("options.pins[%d].partitions is empty; list partitions, or omit it to pin the whole topic", i)
		}
	}
	defaults := DefaultOptions()
	return Options{
		PerTopic:         valueOr(l.PerTopic, defaults.PerTopic),
		Racks:            valueOr(l.Racks, defaults.Racks),
		RacksFirst:       l.RacksFirst,
		FollowerFetching: l.FollowerFetching,
		Tolerance:        valueOr(l.Tolerance, defaults.Tolerance),
		MaxMoves:         valueOr(l.MaxMoves, 0),
		CoPartition:      l.CoPartition,
		Pins:             l.Pins,
	}, nil
}

func valueOr[T any](value *T, fallback T) T { return *cmp.Or(value, &fallback) }

// emptyLike returns an empty list with room for the items of list, or nil if list is nil.
func emptyLike[Out, In any](list []In) []Out {
	if list == nil {
		return nil
	}
	return make([]Out, 0, len(list))
}

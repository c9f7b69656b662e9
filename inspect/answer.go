package inspect

import (
	"errors"
	"fmt"
	"math"
	"time"
	"unicode/utf8"
)

// Answer is a result that may be partial, with the reasons for anything that is missing.
type Answer[T any] struct {
	// ClusterID is the cluster ID, or nil if the broker did not send it.
	ClusterID *string `json:"clusterId"`
	// ObservedAt is when the call began, in UTC by the local clock. No data in the answer is older,
	// except for topic configs while ZooKeeper may be down, with a warning; see [ReadTopicConfigs].
	ObservedAt time.Time `json:"observedAt"`
	// Data is the result. If nothing could be read, it is T's zero value: a nil slice, or a struct
	// of nil fields.
	Data T `json:"data"`
	// Warnings describe items in Data that are incomplete or may be wrong. An item that is missing
	// entirely is reported in Errors instead. The slice is never nil.
	Warnings []Problem `json:"warnings"`
	// Errors report each requested item that is missing from Data, and why. Never nil.
	Errors []Problem `json:"errors"`
}

// Err joins all Errors, or returns nil if there are none. Use it if you cannot accept a partial
// result.
func (a Answer[T]) Err() error {
	all := make([]error, 0, len(a.Errors))
	for _, p := range a.Errors {
		all = append(all, p)
	}
	return errors.Join(all...)
}

func newAnswer[T any]() Answer[T] {
	return Answer[T]{
		ObservedAt: time.Now().UTC(),
		Warnings:   []Problem{},
		Errors:     []Problem{},
	}
}

// fail adds p to Errors and also returns it, for methods that have no result at all.
func (a Answer[T]) fail(p Problem) (Answer[T], error) {
	a.Errors = append(a.Errors, p)
	return a, p
}

func (a *Answer[T]) missing(p ...Problem) { a.Errors = append(a.Errors, p...) }

func (a *Answer[T]) warn(p ...Problem) { a.Warnings = append(a.Warnings, p...) }

// uniqueNames removes duplicates, keeping the order. It rejects names that the Kafka protocol
// cannot encode.
func uniqueNames(kind string, names []string) ([]string, *Problem) {
	seen := make(map[string]bool, len(names))
	unique := make([]string, 0, len(names))
	for _, name := range names {
		if !utf8.ValidString(name) {
			return nil, &Problem{
				Code: CodeInvalidName, Target: fmt.Sprintf("%+q", name),
				Message: fmt.Sprintf("%+q is not a valid %s name: it is not valid UTF-8", name, kind),
			}
		}
		if name == "" && kind == "topic" { // brokers would reject the whole request
			return nil, &Problem{Code: CodeInvalidName, Target: `""`, Message: "a topic name must not be empty"}
		}
		// Strings have a signed 16-bit length in the protocol.
		if len(name) > math.MaxInt16 {
			return nil, &Problem{
				Code: CodeInvalidName, Target: name[:16],
				Message: fmt.Sprintf("a %s name must be at most %d bytes long, got %d", kind, math.MaxInt16, len(name)),
			}
		}
		if !seen[name] {
			seen[name] = true
			unique = append(unique, name)
		}
	}
	return unique, nil
}

package deadletters

import (
	"context"
	"slices"

	"github.com/groupkit/groupkit/inspect"
)

// Letters is a list of dead-letter records.
type Letters struct {
	Topic string `json:"topic"`
	// Letters are sorted by partition and offset.
	Letters []Record `json:"letters"`
	// More reports whether more records match the filter.
	More bool `json:"more"`
}

// Find returns the first records that match a filter, up to the given limit. Records without
// dead-letter headers are included, with a warning. Find keeps all returned records in memory. Its
// errors and ACLs are those of [Topic.Count].
func (t *Topic) Find(ctx context.Context, filter Filter, limit int) (inspect.Answer[*Letters], error) {
	var answer inspect.Answer[*Letters]
	l, err := find(ctx, t, &filter, &answer)
	if l == nil {
		return answer, err
	}
	found := &Letters{Topic: t.name, Letters: []Record{}}
	answer.Data = found
	answer.Errors = append(answer.Errors, t.visit(ctx, l, &filter, func(record Record) bool {
		found.More = len(found.Letters) == limit
		if found.More {
			return false
		}
		found.Letters = append(found.Letters, record.detached())
		return true
	})...)
	isOrdinary := func(record Record) bool { return record.format == ordinary }
	if slices.ContainsFunc(found.Letters, isOrdinary) {
		isDeadLetter := func(record Record) bool { return !isOrdinary(record) }
		answer.Warnings = append(answer.Warnings, t.ordinaryRecords("ordinary records", slices.ContainsFunc(found.Letters, isDeadLetter)))
	}
	return answer, nil
}

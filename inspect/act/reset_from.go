package act

import (
	"bufio"
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/inspect/problem"
)

// ToOffsets resets each given partition to its offset, clamped to the partition's offset range.
// Other partitions are unchanged.
func ToOffsets(offsets map[predict.TopicPartition]int64) Position {
	return Position{kind: toOffsets, from: &offsetsFrom{offsets: maps.Clone(offsets)}}
}

// ToGroup resets to the committed offsets of another group of any type. Partitions in which that
// group has no committed offset are unchanged.
func ToGroup(group string) Position {
	return Position{kind: toOffsets, from: &offsetsFrom{group: group}}
}

// offsetsFrom is a source of offsets: another group, or explicit values.
type offsetsFrom struct {
	group   string
	offsets map[predict.TopicPartition]int64
}

// offsetsFrom returns the source offsets of the requested partitions, or of all
// if none is requested. The problems explain any missing offsets.
func (a *Actor) offsetsFrom(ctx context.Context, from *offsetsFrom, requested []predict.TopicPartition) (map[predict.TopicPartition]int64, []inspect.Problem) {
	offsets, whose := from.offsets, "there are no given offsets"
	if from.group != "" {
		whose = fmt.Sprintf("the group %q has no committed offsets", from.group)
		answer, _, err := a.describe(ctx, from.group)
		if err == nil && answer.Data != nil {
			answer, err = a.listOffsets(ctx, answer, nil)
		}
		if err != nil || answer.Data == nil {
			return nil, answer.Errors
		}
		offsets = map[predict.TopicPartition]int64{}
		for _, o := range answer.Data.Offsets {
			offsets[o.TopicPartition] = o.Offset
		}
	}
	if len(offsets) == 0 {
		return nil, []inspect.Problem{{Code: CodeNotCommitted, Target: from.group, Message: whose + "; check the source of the offsets"}}
	}
	if len(requested) == 0 {
		return offsets, nil
	}
	picked, problems := map[predict.TopicPartition]int64{}, []inspect.Problem(nil)
	for _, wanted := range requested {
		found := false
		for at, offset := range offsets {
			if covers(wanted, at) {
				found, picked[at] = true, offset
			}
		}
		if !found {
			problems = append(problems, inspect.Problem{Code: CodeNotCommitted, Target: nameOf(wanted), Message: fmt.Sprintf("%s in %s; name only partitions that have a source offset", whose, nameOf(wanted))})
		}
	}
	return picked, problems
}

// unchangedWarning reports partitions for which the source group has no offset.
func unchangedWarning(group, other string, committed map[predict.TopicPartition]Commit, offsets map[predict.TopicPartition]int64) []inspect.Problem {
	var names []string
	for _, at := range slices.SortedFunc(maps.Keys(committed), byName) {
		if _, ok := offsets[at]; !ok {
			names = append(names, nameOf(at))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []inspect.Problem{{
		Code: CodeNotCommitted, Target: other,
		Message: fmt.Sprintf("the group %q has no committed offsets in %d partitions of the group %q, %s: they are left unchanged", other, len(names), group, problem.FewOf(names)),
	}}
}

// ReadOffsets parses offsets for [ToOffsets], one partition per line:
//
//	topic,partition,offset
//
// Whitespace may replace the commas. This is the format of --export and --from-file in
// kafka-consumer-groups.sh. In a file for several groups, each line starts with the group, and
// lines of other groups are skipped. Empty lines and lines that start with # are ignored.
//
// Errors include the line number.
func ReadOffsets(text io.Reader, group string) (map[predict.TopicPartition]int64, error) {
	offsets := map[predict.TopicPartition]int64{}
	lines, others := bufio.NewScanner(text), ""
	for number := 1; lines.Scan(); number++ {
		line := strings.TrimSpace(lines.Text())
		if line == "" || line[0] == '#' {
			continue
		}
		cells := strings.Fields(line)
		if strings.Contains(line, ",") {
			var err error
			if cells, err = csv.NewReader(strings.NewReader(line)).Read(); err != nil {
				return nil, fmt.Errorf("line %d is not CSV: %w", number, err)
			}
		}
		if len(cells) == 4 {
			if cells[0] != group {
				others = cells[0]
				continue
			}
			cells = cells[1:]
		}
		if len(cells) != 3 {
			return nil, fmt.Errorf("line %d has %d values; use topic,partition,offset", number, len(cells))
		}
		topic := strings.TrimSpace(cells[0])
		partition, err := strconv.ParseUint(strings.TrimSpace(cells[1]), 10, 31)
		if err != nil || topic == "" {
			return nil, fmt.Errorf("line %d has no valid partition; use topic,partition,offset, such as orders,0,1500", number)
		}
		offset, err := strconv.ParseUint(strings.TrimSpace(cells[2]), 10, 63)
		if err != nil {
			return nil, fmt.Errorf("line %d has the invalid offset %q; use a non-negative integer", number, cells[2])
		}
		at := predict.TopicPartition{Topic: topic, Partition: int32(partition)}
		if _, twice := offsets[at]; twice {
			return nil, fmt.Errorf("line %d repeats %s", number, nameOf(at))
		}
		offsets[at] = int64(offset)
	}
	switch {
	case lines.Err() != nil:
		return nil, lines.Err()
	case len(offsets) == 0 && others != "":
		return nil, fmt.Errorf("there are offsets for other groups, such as %q, but none for %q", others, group)
	case len(offsets) == 0:
		return nil, fmt.Errorf("there are no offsets; use one topic,partition,offset per line")
	}
	return offsets, nil
}

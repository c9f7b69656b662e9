package group

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
)

// maxFileBytes bounds the files of --undo, --plan and --from-file. It fits a plan for about 300,000
// partitions.
const maxFileBytes = 128 << 20

// maxFileEntries bounds the lists in such a file, whose entries can take far more memory than text.
const maxFileEntries = 1_000_000

const sizeAdvice = "check that it is the right file, or split it by topic"

// input is the file that a flag names.
type input struct {
	flag, path string
	stdin      io.Reader
}

// read passes the file's text to decode. Errors are usage errors, unless ctx is canceled.
func (in input) read(ctx context.Context, decode func(io.Reader) error) error {
	file, err := textfile.Open(ctx, in.path, in.stdin)
	if err == nil {
		defer file.Close()
		err = decode(textfile.Strict(http.MaxBytesReader(nil, file, maxFileBytes)))
	}
	_, unreadable := errors.AsType[*os.PathError](err)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("interrupted while reading --%s; nothing was changed", in.flag)
	case isTooLarge(err):
		return exit.Usagef("cannot use --%s %s: it is larger than %d MiB; %s", in.flag, in.path, maxFileBytes>>20, sizeAdvice)
	case unreadable:
		return exit.Usagef("cannot read --%s: %v", in.flag, err)
	}
	return exit.Usagef("cannot use --%s %s: %v", in.flag, in.path, err)
}

func isTooLarge(err error) bool {
	_, is := errors.AsType[*http.MaxBytesError](err)
	return is
}

// fileLists are the lists of an undo file or a plan.
type fileLists struct {
	Offsets, Warnings, Errors boundedList
	Data                      struct{ Partitions boundedList }
}

// A boundedList checks the length of a list without storing it. It sees each value of a repeated key.
type boundedList struct{}

var errTooManyEntries = fmt.Errorf("it has more than %d entries; %s", maxFileEntries, sizeAdvice)

// UnmarshalJSON implements json.Unmarshaler.
func (*boundedList) UnmarshalJSON(text []byte) error {
	var entries []struct{}
	err := json.Unmarshal(text, &entries)
	if len(entries) > maxFileEntries {
		return errTooManyEntries
	}
	return err
}

// decodeJSON decodes a file that groupctl wrote into each target.
func decodeJSON(text io.Reader, targets ...any) error {
	decoder := json.NewDecoder(text)
	var raw json.RawMessage
	err := decoder.Decode(&raw)
	if err == nil {
		err = json.Unmarshal(raw, new(fileLists))
	}
	_, unreadable := errors.AsType[*os.PathError](err)
	if unreadable || isTooLarge(err) || errors.Is(err, textfile.ErrNotUTF8) || errors.Is(err, errTooManyEntries) {
		return err
	}
	for _, target := range targets {
		if err == nil {
			err = json.Unmarshal(raw, target)
		}
	}
	if err != nil {
		return fmt.Errorf("it is not valid JSON (%v); use an unmodified file written by groupctl", err)
	}
	// Other trailing text is tolerated, because it comes from redirecting stderr too.
	if next, _ := decoder.Token(); next == json.Delim('{') {
		return errors.New("it has several JSON objects; use one file at a time")
	}
	return nil
}

// savedEntry shows which fields of an entry are present. A missing number would decode as 0, and a
// missing commit as a deletion.
type savedEntry struct {
	Partition  *int32
	Commit, To json.RawMessage
}

// seenPartitions detects invalid and duplicate entries, which only manual edits can cause.
type seenPartitions map[predict.TopicPartition]bool

// add checks an entry whose commit was decoded from raw, the value of the named field.
func (seen seenPartitions) add(at predict.TopicPartition, entry savedEntry, field string, raw json.RawMessage, commit *act.Commit) error {
	var present struct{ Offset, LeaderEpoch *int64 }
	missing := ""
	negativeOffset := commit != nil && commit.Offset < 0
	switch {
	case entry.Partition == nil:
		return fmt.Errorf(`an entry for %q has no "partition"; restore the original file`, at.Topic)
	case json.Unmarshal(raw, &present) != nil:
		missing = field
	case commit != nil && present.Offset == nil:
		missing = "offset"
	case at.Topic == "" || at.Partition < 0 || seen[at] || negativeOffset:
		return fmt.Errorf("the entry for %q, partition %d, is invalid or a duplicate; restore the original file", at.Topic, at.Partition)
	case commit != nil && present.LeaderEpoch == nil:
		commit.LeaderEpoch = -1
	}
	if missing != "" {
		return fmt.Errorf("the entry for %q, partition %d, has no %q; restore it, or remove the whole entry", at.Topic, at.Partition, missing)
	}
	seen[at] = true
	return nil
}

// readOffsets reads the file of --undo.
func readOffsets(ctx context.Context, in input, group string) (before act.SavedOffsets, err error) {
	err = in.read(ctx, func(text io.Reader) error {
		var fields struct{ Offsets []savedEntry }
		switch err := decodeJSON(text, &before, &fields); {
		case err != nil:
			return err
		case before.Group == "" || len(before.Offsets) == 0:
			return errors.New("it has no saved offsets; use a file that groupctl wrote with --execute")
		case before.Group != group:
			return fmt.Errorf("it has the offsets of the group %q, not of %q; pass that group", before.Group, group)
		}
		seen := seenPartitions{}
		for i, o := range before.Offsets {
			if err := seen.add(o.TopicPartition, fields.Offsets[i], "commit", fields.Offsets[i].Commit, o.Commit); err != nil {
				return err
			}
		}
		return nil
	})
	return before, err
}

// pickOffsets keeps only the saved offsets of the given partitions.
func pickOffsets(saved []act.SavedOffset, partitions []predict.TopicPartition) ([]act.SavedOffset, error) {
	picked := map[predict.TopicPartition]bool{}
	for _, asked := range partitions {
		found := false
		for _, o := range saved {
			if o.Topic == asked.Topic && (o.Partition == asked.Partition || asked.Partition == predict.AllPartitions) {
				found, picked[o.TopicPartition] = true, true
			}
		}
		if !found {
			where := asked.Topic
			if asked.Partition != predict.AllPartitions {
				where += ":" + strconv.Itoa(int(asked.Partition))
			}
			return nil, exit.Usagef("the --undo file has no offsets for --topic %s; choose partitions that are in the file", where)
		}
	}
	return slices.DeleteFunc(saved, func(o act.SavedOffset) bool { return !picked[o.TopicPartition] }), nil
}

// readPositions reads the file of --from-file.
func readPositions(ctx context.Context, in input, group string) (position act.Position, err error) {
	err = in.read(ctx, func(text io.Reader) (err error) {
		position, err = act.ReadPosition(text, group)
		return err
	})
	return position, err
}

// savePlan writes the plan in the format of -o json, and reports whether it did. A plan with errors
// is incomplete and is not saved, unless the only error is that the group has members: they may have
// left by the time it is executed.
func savePlan(path, schema string, plan inspect.Answer[*act.Reset]) (bool, error) {
	if plan.Data == nil || len(plan.Data.Partitions) == 0 || slices.ContainsFunc(plan.Errors, func(p inspect.Problem) bool { return p.Code != act.CodeGroupNotEmpty }) {
		return false, nil
	}
	var text bytes.Buffer
	if err := output.WriteJSON(&text, schema, plan, false); err != nil {
		return false, err
	}
	if err := writeNewFile(path, text.Bytes()); err != nil {
		return false, inspect.Problem{Code: act.CodeNotSaved, Target: plan.Data.Group, Cause: err, Message: fmt.Sprintf("cannot save the plan: %v; choose a new file with --save-plan", err)}
	}
	return true, nil
}

// readPlan reads the file of --plan.
func readPlan(ctx context.Context, in input, group string) (plan inspect.Answer[*act.Reset], err error) {
	err = in.read(ctx, func(text io.Reader) error {
		var fields struct {
			Data *struct{ Partitions []savedEntry }
		}
		switch err := decodeJSON(text, &plan, &fields); {
		case err != nil:
			return err
		case plan.Data == nil || plan.Data.Group == "" || len(plan.Data.Partitions) == 0:
			return errors.New("it has no plan; use a file written by 'group reset --save-plan'")
		case plan.Data.Group != group:
			return fmt.Errorf("it has a plan for the group %q, not for %q; pass that group", plan.Data.Group, group)
		}
		seen := seenPartitions{}
		for i, p := range plan.Data.Partitions {
			entry := fields.Data.Partitions[i]
			if err := seen.add(p.TopicPartition, entry, "to", entry.To, p.To); err != nil {
				return err
			}
		}
		return nil
	})
	return plan, err
}

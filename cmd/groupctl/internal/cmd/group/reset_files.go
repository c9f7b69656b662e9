package group

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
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

// saveOffsets writes the offsets to a new file and returns its path.
func saveOffsets(path string, before act.SavedOffsets) (string, error) {
	if path == "" {
		path = url.PathEscape(before.Group) + "-" + before.SavedAt.Format("20060102T150405.000Z") + ".json"
	}
	text, err := json.MarshalIndent(before, "", "  ")
	if err != nil {
		return path, err
	}
	if err = writeNewFile(path, append(text, '\n')); errors.Is(err, fs.ErrExist) {
		err = fmt.Errorf("%w; choose a new file with --save", err)
	}
	return path, err
}

// writeNewFile creates and syncs a file. It fails if the file exists.
func writeNewFile(path string, content []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Sync(), file.Close())
}

func readOffsets(path, group string) (act.SavedOffsets, error) {
	var before act.SavedOffsets
	if err := readSaved("--undo", path, &before); err != nil {
		return before, err
	}
	if before.Group == "" || len(before.Offsets) == 0 {
		return before, exit.Usagef("%s has no saved offsets; use a file written by 'group reset --execute'", path)
	}
	seen := seenPartitions{}
	for _, o := range before.Offsets {
		if err := seen.add(path, o.TopicPartition, o.Commit); err != nil {
			return before, err
		}
	}
	if before.Group != group {
		return before, exit.Usagef("%s has the offsets of the group %q, not of %q; pass that group", path, before.Group, group)
	}
	return before, nil
}

// readSaved decodes a JSON file that groupctl wrote.
func readSaved(flag, path string, into any) error {
	file, err := os.Open(path)
	if err != nil {
		return exit.Usagef("cannot read %s: %v", flag, err)
	}
	defer file.Close()
	// The file is streamed, because the number of partitions is unbounded.
	err = json.NewDecoder(textfile.NewReader(file)).Decode(into)
	if _, unreadable := errors.AsType[*os.PathError](err); unreadable {
		return exit.Usagef("cannot read %s: %v", flag, err)
	}
	if err != nil {
		return exit.Usagef("%s is not valid JSON for %s (%v); use an unmodified file written by groupctl", path, flag, err)
	}
	return nil
}

// seenPartitions detects invalid and duplicate entries, which only manual edits can cause.
type seenPartitions map[predict.TopicPartition]bool

func (seen seenPartitions) add(path string, at predict.TopicPartition, commit *act.Commit) error {
	if at.Topic == "" || at.Partition < 0 || seen[at] || commit != nil && commit.Offset < 0 {
		return exit.Usagef("%s was modified: the entry for %q, partition %d, is invalid or a duplicate; restore the original file", path, at.Topic, at.Partition)
	}
	seen[at] = true
	return nil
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
func readPositions(path, group string) (act.Position, error) {
	file, err := os.Open(path)
	if err != nil {
		return act.Position{}, exit.Usagef("cannot read --from-file: %v", err)
	}
	defer file.Close()
	offsets, err := act.ReadOffsets(textfile.NewReader(file), group)
	if err != nil {
		return act.Position{}, exit.Usagef("cannot use %s: %v", path, err)
	}
	return act.ToOffsets(offsets), nil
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
func readPlan(path, group string) (inspect.Answer[*act.Reset], error) {
	var plan inspect.Answer[*act.Reset]
	if err := readSaved("--plan", path, &plan); err != nil {
		return plan, err
	}
	if plan.Data == nil || plan.Data.Group == "" || len(plan.Data.Partitions) == 0 {
		return plan, exit.Usagef("%s has no plan; use a file written by 'group reset --save-plan'", path)
	}
	if of := plan.Data.Group; of != group {
		return plan, exit.Usagef("%s has a plan for the group %q, not for %q; pass that group", path, of, group)
	}
	seen := seenPartitions{}
	for _, p := range plan.Data.Partitions {
		if err := seen.add(path, p.TopicPartition, p.To); err != nil {
			return plan, err
		}
	}
	return plan, nil
}

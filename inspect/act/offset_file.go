package act

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/parse"
)

// CodeOtherGroups means that an offset file has lines for other groups, which the plan leaves out.
const CodeOtherGroups inspect.Code = "OTHER_GROUPS"

// maxFileOffsets bounds the memory that an offset file can take.
const maxFileOffsets = 1_000_000

// ReadPosition reads an offset file in the format of [ReadOffsets], and returns a Position that
// resets to those offsets. If the file also has lines for other groups, a plan for the Position
// warns with [CodeOtherGroups].
func ReadPosition(text io.Reader, group string) (Position, error) {
	file, err := readOffsetFile(text, group)
	if err != nil {
		return Position{}, err
	}
	from := &offsetsFrom{offsets: file.offsets}
	if file.others > 0 {
		from.warnings = []inspect.Problem{{
			Code: CodeOtherGroups, Target: group,
			Message: fmt.Sprintf("the plan leaves out %d of the file's %d offsets, because they are for other groups, such as %q on line %d", file.others, file.others+len(file.offsets), file.otherGroup, file.otherLine),
		}}
	}
	return Position{kind: toOffsets, from: from}, nil
}

// ReadOffsets parses offsets for [ToOffsets], one partition per line:
//
//	topic,partition,offset
//
// This is the format of --export and --from-file in kafka-consumer-groups.sh. In a file for several
// groups, every line starts with the group, and lines of other groups are skipped. A file must not
// mix lines with and without a group.
//
// Semicolons or whitespace may replace the commas. Empty lines, trailing separators and comments
// that start with # are ignored. If a header row names the columns, they may be in any order, and
// extra columns are allowed. A quoted value may contain line breaks.
//
// The limits are 64 KiB per row and a million offsets. Errors include the line number.
func ReadOffsets(text io.Reader, group string) (map[predict.TopicPartition]int64, error) {
	file, err := readOffsetFile(text, group)
	if err != nil {
		return nil, err
	}
	return file.offsets, nil
}

// offsetFile collects the lines of an offset file for one group.
type offsetFile struct {
	group   string
	offsets map[predict.TopicPartition]int64
	columns *columns // nil before the first row

	others     int // the number of lines for other groups, the first of which follows
	otherGroup string
	otherLine  int
}

// columns is the row format that the first row of a file sets.
type columns struct {
	line, width                     int
	header                          []string // nil if there is none
	group, topic, partition, offset int      // indexes; group may be -1
}

func readOffsetFile(text io.Reader, group string) (*offsetFile, error) {
	f := &offsetFile{group: group, offsets: map[predict.TopicPartition]int64{}}
	lines, number := bufio.NewScanner(text), 1
	lines.Split(scanLines)
	for lines.Scan() {
		row, err := readRow(lines)
		if err == nil {
			err = f.add(number, row)
		}
		if err != nil && lines.Err() == nil { // after a read error, the last line may be incomplete
			return nil, fmt.Errorf("line %d %w", number, err)
		}
		number += 1 + strings.Count(row, "\n")
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return nil, fmt.Errorf("line %d is longer than 64 KiB; use one topic,partition,offset per line", number)
	case err != nil:
		return nil, err
	case len(f.offsets) == 0 && f.others > 0:
		return nil, fmt.Errorf("there are offsets for other groups, such as %q on line %d, but none for %q; a line of four values means group,topic,partition,offset", f.otherGroup, f.otherLine, group)
	case len(f.offsets) == 0:
		return nil, errors.New("there are no offsets; use one topic,partition,offset per line")
	}
	return f, nil
}

// scanLines is like [bufio.ScanLines], but a lone CR also ends a line, as in Excel's "CSV (Macintosh)".
func scanLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	end := bytes.IndexAny(data, "\r\n")
	isLoneCR := end >= 0 && end+1 < len(data) && data[end] == '\r' && data[end+1] != '\n'
	if isLoneCR {
		return end + 1, data[:end], nil
	}
	return bufio.ScanLines(data, atEOF)
}

// separators are the possible separators of a row, other than spaces.
const separators = ";\t,"

// readRow returns the current line, and the following lines while a quoted value is open. Its error
// continues the words "line N".
func readRow(lines *bufio.Scanner) (string, error) {
	line := lines.Text()
	quotes := strings.Count(line, `"`)
	isValidIfClosed := func(separator rune) bool { _, err := readCSV(line+`"`, separator); return err == nil }
	if quotes%2 == 0 || strings.HasPrefix(strings.TrimSpace(line), "#") || !strings.ContainsFunc(separators, isValidIfClosed) {
		return line, nil
	}
	row := []byte(line)
	for len(row) <= bufio.MaxScanTokenSize && lines.Scan() {
		row = append(append(row, '\n'), lines.Bytes()...)
		if quotes += strings.Count(lines.Text(), `"`); quotes%2 == 0 && len(row) <= bufio.MaxScanTokenSize {
			return string(row), nil
		}
	}
	return string(row), errors.New("is not CSV: it opens a quote that is not closed within 64 KiB")
}

func readCSV(row string, separator rune) ([]string, error) {
	reader := csv.NewReader(strings.NewReader(row))
	reader.Comma, reader.TrimLeadingSpace = separator, separator != '\t'
	return reader.Read()
}

// add reads one row. Its error continues the words "line N".
func (f *offsetFile) add(number int, line string) error {
	trimmed := strings.TrimSpace(line)
	isBlank := strings.Trim(trimmed, ",; \t\"") == ""
	// Excel's sep= line names the separator, which is detected anyway.
	namesSeparator := f.columns == nil && strings.HasPrefix(trimmed, "sep=")
	if isBlank || trimmed[0] == '#' || namesSeparator {
		return nil
	}
	cells, delimited, err := splitRow(line)
	if err != nil || len(cells) == 0 {
		return err
	}
	if f.columns == nil {
		if f.columns, err = columnsOf(number, cells); err != nil {
			return err
		}
	}
	c := f.columns
	if slices.Equal(cells, c.header) {
		return nil // concatenated files repeat it
	}
	if c.header == nil {
		cells = withoutPadding(cells)
	} else if delimited {
		cells = append(cells, make([]string, max(c.width-len(cells), 0))...) // optional columns may be empty
	}
	if len(cells) != c.width {
		return fmt.Errorf("has %d values, but line %d has %d; use the same columns on every line, and no thousands separators", len(cells), c.line, c.width)
	}
	ours := c.group < 0 || cells[c.group] == strings.TrimSpace(f.group)
	if !ours {
		if f.others++; f.others == 1 {
			f.otherGroup, f.otherLine = cells[c.group], number
		}
		if c.header != nil {
			return nil // without a header, an invalid line may be a mistyped line of this group
		}
	}
	partition, err := parse.Partition(cells[c.partition])
	if err != nil {
		if number == c.line {
			err = fmt.Errorf("%w; a header must name the columns topic, partition and offset, and a comment must start with #", err)
		}
		return fmt.Errorf("has the invalid partition %q: %w", cells[c.partition], err)
	}
	offset, err := parse.Offset(cells[c.offset])
	if err != nil {
		return fmt.Errorf("has the invalid offset %q: %w", cells[c.offset], err)
	}
	at := predict.TopicPartition{Topic: cells[c.topic], Partition: partition}
	switch _, repeated := f.offsets[at]; {
	case !ours:
	case at.Topic == "":
		return errors.New("has no topic; use topic,partition,offset, such as orders,0,1500")
	case repeated:
		return fmt.Errorf("repeats %s", nameOf(at))
	case len(f.offsets) == maxFileOffsets:
		return fmt.Errorf("exceeds the limit of %d offsets; split the file", maxFileOffsets)
	default:
		f.offsets[at] = offset
	}
	return nil
}

// splitRow splits a line at the separator that yields the most cells, or else at whitespace. It drops
// a trailing comment and trailing empty cells. The comma loses a tie, because it also occurs in numbers.
func splitRow(line string) (cells []string, delimited bool, err error) {
	for _, separator := range separators {
		if !strings.ContainsRune(line, separator) {
			continue
		}
		if split, failed := readCSV(line, separator); failed != nil {
			err = failed
		} else if len(split) > len(cells) {
			cells = split
		}
	}
	if invalid, ok := errors.AsType[*csv.ParseError](err); ok && len(cells) < 3 {
		return nil, false, fmt.Errorf("is not CSV: %w", invalid.Err)
	}
	words := strings.Fields(line)
	isCompleteRow := len(withoutPadding(cells)) >= 3
	wordsAreNoBetter := len(words) < 3 && len(cells) > 0
	delimited = isCompleteRow || wordsAreNoBetter
	if !delimited {
		cells = words
	}
	for i := range cells {
		cells[i] = strings.TrimSpace(cells[i])
		if (i == 0 || i >= 3) && strings.HasPrefix(cells[i], "#") {
			cells = cells[:i]
			break
		}
	}
	for len(cells) > 0 && cells[len(cells)-1] == "" {
		cells = cells[:len(cells)-1]
	}
	return cells, delimited, nil
}

// withoutPadding drops empty cells, which come from aligning with tabs or from empty columns.
func withoutPadding(cells []string) []string {
	return slices.DeleteFunc(slices.Clone(cells), func(cell string) bool { return strings.TrimSpace(cell) == "" })
}

// columnsOf derives the row format from the first row, which may be a header.
func columnsOf(number int, cells []string) (*columns, error) {
	found := map[string][]int{}
	for i, cell := range cells {
		name := strings.ToLower(strings.NewReplacer("-", "", "_", "", " ", "").Replace(cell))
		switch {
		case name == "topic" || name == "topicname":
			name = "topic"
		case name == "partition" || name == "partitionid":
			name = "partition"
		case slices.Contains([]string{"offset", "newoffset", "currentoffset", "committed", "to"}, name):
			name = "offset"
		case strings.Contains(name, "group"):
			name = "group"
		}
		found[name] = append(found[name], i)
	}
	if found["topic"] == nil || found["partition"] == nil {
		width := len(withoutPadding(cells))
		if width != 3 && width != 4 {
			return nil, fmt.Errorf("has %d values; use topic,partition,offset, and start a comment with #", width)
		}
		return &columns{line: number, width: width, group: width - 4, topic: width - 3, partition: width - 2, offset: width - 1}, nil
	}
	for _, name := range []string{"group", "topic", "partition", "offset"} {
		if at := found[name]; len(at) > 1 {
			return nil, fmt.Errorf("has two %s columns, %q and %q; remove one", name, cells[at[0]], cells[at[1]])
		}
	}
	if found["offset"] == nil {
		return nil, errors.New("is a header without an offset column; name that column offset")
	}
	c := &columns{line: number, width: len(cells), header: cells, group: -1, topic: found["topic"][0], partition: found["partition"][0], offset: found["offset"][0]}
	if at := found["group"]; at != nil {
		c.group = at[0]
	}
	return c, nil
}

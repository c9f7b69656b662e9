package explain

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/internal/parse"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// Memory limits: events kept, bytes per line, other groups counted by name, and failed records
// kept per member and partition.
const (
	maxEvents      = 1_000_000
	maxLineBytes   = 1 << 20
	maxOtherGroups = 100
	maxFailed      = 16
)

// Heard is the result of [ReadMemberEvents]: the events that one group's members logged, and counts of the
// lines that were ignored.
type Heard struct {
	// Said has the members' events, in the order of the file, except for handler failures. Of those,
	// it has the first and a recent one for each of a member's last 16 failed records in a partition.
	// Warnings that are only quoted come last: each member's latest of each kind, and at most 256.
	Said []Observation
	// Lines is the number of lines read. Skipped counts the lines that are not a JSON object, have
	// no time, or exceed 1 MiB. Early counts the lines about the group that are older than the
	// since argument of [ReadMemberEvents].
	Lines, Skipped, Early int
	// Others maps the ID of each other group in the log to the number of lines about that group. It
	// holds at most 100 groups; MoreOthers is the number of lines about any further groups.
	Others     map[string]int
	MoreOthers int
}

// Without returns a sentence for the user that explains why the log has no events for the group. It
// returns "" if the log has such events.
func (h Heard) Without(group string) string {
	const limit = 5
	lines := countNoun(h.Lines, "line")
	switch {
	case len(h.Said) > 0:
		return ""
	case h.Lines == 0:
		return "it is empty"
	case h.Early > 0:
		return fmt.Sprintf("%d of its %s %s about group %q, and none is recent enough; read further back (--since)", h.Early, lines, plural(h.Early, "is", "are"), group)
	case len(h.Others) == 0:
		return fmt.Sprintf("none of its %s is about membership of group %q; pass its members' logs, as written by slog's JSON handler", lines, group)
	}
	names := slices.SortedFunc(maps.Keys(h.Others), func(a, b string) int {
		return cmp.Or(cmp.Compare(h.Others[b], h.Others[a]), cmp.Compare(a, b))
	})
	var quoted []string
	for _, name := range names[:min(limit, len(names))] {
		quoted = append(quoted, fmt.Sprintf("%q", name))
	}
	if more := len(names) - len(quoted); more > 0 || h.MoreOthers > 0 {
		quoted = append(quoted, plural(more, "1 other group", fmt.Sprintf("%d other groups", more)))
		if h.MoreOthers > 0 {
			quoted[len(quoted)-1] = fmt.Sprintf("%d or more other groups", more+1)
		}
	}
	total := 0
	for _, n := range h.Others {
		total += n
	}
	return fmt.Sprintf("none of its %s is about group %q; %d %s about %s", lines, group, total+h.MoreOthers, plural(total+h.MoreOthers, "is", "are"), joinWithAnd(quoted))
}

// ReadMemberEvents reads the events that a group's members logged, one JSON object per line. Package member
// writes such lines if its Logger uses slog's JSON handler.
//
// To supply events from another client, write the JSON fields of [MemberEvent] at the top level of each
// line, and add "time" in ISO 8601 format with a time zone. You may write "event" instead of
// "kind", and "err" instead of "error".
//
// You can pass a service's entire log. ReadMemberEvents counts every line in Heard.Lines, and ignores lines
// that:
//
//   - are about neither membership nor a partition's progress, and are not a warning that names a
//     member or the group;
//   - name another group in "group" (counted in Heard.Others);
//   - predate the since parameter (counted in Heard.Early);
//   - are not a JSON object, have no time, or exceed 1 MiB (counted in Heard.Skipped).
//
// If r fails or there are more than a million events, ReadMemberEvents returns an error together with the
// events read so far.
func ReadMemberEvents(r io.Reader, group string, since time.Time) (parsed Heard, err error) {
	lines := bufio.NewReaderSize(r, maxLineBytes)
	type failing struct {
		member    string
		partition topicpart.ID
	}
	// A failing handler logs every attempt, so each record gets two adjacent entries in parsed.Said,
	// for its first and its latest failure. failures has the indexes of the first.
	failures := map[failing][]int{}
	var warnings latestWarnings
	defer func() { parsed.Said = append(slices.Compact(parsed.Said), warnings...) }()
	for {
		raw, err := readLine(lines)
		if err == io.EOF {
			return parsed, nil
		}
		if err != nil {
			return parsed, fmt.Errorf("reading member events failed after %d events: %w", len(parsed.Said), err)
		}
		parsed.Lines++
		var line struct {
			MemberEvent
			Time  logTime `json:"time"`
			Group string  `json:"group"`
			Event string  `json:"event"`
			Msg   string  `json:"msg"`
			Err   string  `json:"err"`
		}
		// Tolerate type mismatches: other loggers may use the same field names.
		err = json.Unmarshal(raw, &line)
		isMalformed := err != nil && !isTypeMismatch(err)
		if isMalformed || time.Time(line.Time).IsZero() {
			parsed.Skipped++
			continue
		}
		event := line.MemberEvent
		event.Error = cmp.Or(event.Error, line.Err)
		event.Kind = cmp.Or(event.Kind, line.Event)
		if event.Kind == "" {
			event.Kind = kindIn(line.Msg)
		}
		event.nameByID()
		if !event.isRelevant(line.Group == group) {
			continue
		}
		o := Observation{At: time.Time(line.Time), Source: SourceMember, Said: &event}
		key := failing{event.Member, topicpart.Of(event.Topic, event.Partition)}
		failed, isFailure := failures[key], event.Kind == eventHandlerFailed
		known := slices.IndexFunc(failed, func(i int) bool { return parsed.Said[i].Said.repeats(&event) })
		switch {
		case line.Group != "" && line.Group != group:
			parsed.other(line.Group)
		case time.Time(line.Time).Before(since):
			parsed.Early++
		case !event.isAnalyzed():
			warnings.add(o)
		case known >= 0:
			first, latest := &parsed.Said[failed[known]], &parsed.Said[failed[known]+1]
			if o.At.Before(first.At) {
				*first = o
			} else if !o.At.Before(latest.At) && event.Attempt >= min(latest.Said.Attempt, minRepeats) { // the count restarts
				*latest = o
			}
		case isFailure && len(failed) == maxFailed:
			oldest := slices.MinFunc(failed, func(a, b int) int { return parsed.Said[a+1].At.Compare(parsed.Said[b+1].At) })
			parsed.Said[oldest], parsed.Said[oldest+1] = o, o
		case len(parsed.Said) >= maxEvents:
			return parsed, fmt.Errorf("the log has more than %d member events; select a shorter period", maxEvents)
		case isFailure:
			failures[key] = append(failed, len(parsed.Said))
			parsed.Said = append(parsed.Said, o, o)
		default:
			parsed.Said = append(parsed.Said, o)
		}
	}
}

// logTime is the time of a log line. It is zero without a zone, because logs often use local time.
type logTime time.Time

func (t *logTime) UnmarshalText(text []byte) error {
	if moment, err := parse.Time(string(text), time.Now()); err == nil && !moment.Relative && moment.Missing == "" {
		*t = logTime(moment.At)
	}
	return nil
}

func (h *Heard) other(group string) {
	if _, known := h.Others[group]; !known && len(h.Others) == maxOtherGroups {
		h.MoreOthers++
		return
	}
	if h.Others == nil {
		h.Others = map[string]int{}
	}
	h.Others[group]++
}

// kindIn extracts the event kind from a log message of package member. It returns any other message as it is, so
// that a warning can be quoted.
func kindIn(message string) string {
	lower := strings.ToLower(message)
	for _, prefix := range []string{"group member ", "election "} {
		kind, found := strings.CutPrefix(lower, prefix)
		if found && !strings.Contains(kind, " ") {
			return kind
		}
	}
	if membershipKinds[lower] {
		return lower
	}
	return message
}

// readLine returns the next line, or nil if it is too long. The result is valid
// until the next call.
func readLine(lines *bufio.Reader) ([]byte, error) {
	line, isPrefix, err := lines.ReadLine()
	if !isPrefix {
		return line, err
	}
	for isPrefix && err == nil {
		_, isPrefix, err = lines.ReadLine()
	}
	return nil, err
}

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
)

// Limits of what is kept: how many events, how long a line may be, and how many other groups
// are counted separately.
const (
	mostSaid   = 1_000_000
	mostLine   = 1 << 20
	mostOthers = 100
)

// Heard is the result of reading a member event log for one group.
type Heard struct {
	// Said has the members' events, in the order of the file.
	Said []Observation
	// Lines is the number of lines read. Skipped counts the lines that are not a JSON object, have
	// no time, or exceed 1 MiB. Early counts the lines about the group that are too old.
	Lines, Skipped, Early int
	// Others counts the lines about each other group, for the first 100 groups. MoreOthers counts
	// the lines about any further groups.
	Others     map[string]int
	MoreOthers int
}

// Without explains in one sentence why the log has no events for the group, or returns "" if it has
// some.
func (h Heard) Without(group string) string {
	const most = 5
	lines := many(h.Lines, "line")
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
	for _, name := range names[:min(most, len(names))] {
		quoted = append(quoted, fmt.Sprintf("%q", name))
	}
	if more := len(names) - len(quoted); more > 0 || h.MoreOthers > 0 {
		quoted = append(quoted, plural(more, "1 other group", fmt.Sprintf("%d other groups", more)))
		if h.MoreOthers > 0 {
			quoted[len(quoted)-1] = fmt.Sprintf("%d or more other groups", more+1)
		}
	}
	of := 0
	for _, n := range h.Others {
		of += n
	}
	return fmt.Sprintf("none of its %s is about group %q; %d %s about %s", lines, group, of+h.MoreOthers, plural(of+h.MoreOthers, "is", "are"), listed(quoted))
}

// ReadSaid reads the events that a group's members logged, one JSON object per line. A line has the
// fields of [Said] at the top level, with "time" in RFC 3339 format, the kind in "kind" or "event",
// and the error in "error" or "err". Package member logs such lines through slog's JSON handler,
// with the message "group member" or "election" followed by the kind.
//
// You can pass a service's entire log. ReadSaid counts and ignores lines whose "group" is another
// group, lines from before since, and lines that are not about membership. It skips lines that are
// not a JSON object, have no time, or exceed 1 MiB.
//
// If r fails or there are more than a million events, ReadSaid returns an error together with the
// events read so far.
func ReadSaid(r io.Reader, group string, since time.Time) (heard Heard, err error) {
	lines := bufio.NewReaderSize(r, mostLine)
	for {
		raw, err := readLine(lines)
		if err == io.EOF {
			return heard, nil
		}
		if err != nil {
			return heard, fmt.Errorf("reading member events failed after %d events: %w", len(heard.Said), err)
		}
		heard.Lines++
		var line struct {
			Said
			Time  time.Time `json:"time"`
			Group string    `json:"group"`
			Event string    `json:"event"`
			Msg   string    `json:"msg"`
			Err   string    `json:"err"`
		}
		// A field of another type belongs to another program.
		if err := json.Unmarshal(raw, &line); err != nil && !isOfAnotherType(err) || line.Time.IsZero() {
			heard.Skipped++
			continue
		}
		said := line.Said
		said.Error = cmp.Or(said.Error, line.Err)
		said.Kind = cmp.Or(said.Kind, line.Event)
		if said.Kind == "" {
			said.Kind = kindIn(line.Msg)
		}
		said.nameByID()
		if named := said.Member != "" || said.ClientID != "" || said.Instance != ""; !named && !namesError(said.Error) || !saidKinds[said.Kind] && !namesError(said.Error) {
			continue // not about membership, or about no member
		}
		switch {
		case line.Group != "" && line.Group != group:
			heard.other(line.Group)
		case line.Time.Before(since):
			heard.Early++
		case len(heard.Said) == mostSaid:
			return heard, fmt.Errorf("the log has more than %d member events; select a shorter period", mostSaid)
		default:
			heard.Said = append(heard.Said, Observation{At: line.Time, Source: SourceMember, Said: &said})
		}
	}
}

func (h *Heard) other(group string) {
	if _, known := h.Others[group]; !known && len(h.Others) == mostOthers {
		h.MoreOthers++
		return
	}
	if h.Others == nil {
		h.Others = map[string]int{}
	}
	h.Others[group]++
}

// kindIn returns the kind of event in a log message of package member.
func kindIn(message string) string {
	message = strings.ToLower(message)
	for _, who := range []string{"group member ", "election "} {
		if kind, found := strings.CutPrefix(message, who); found {
			return kind
		}
	}
	return message
}

// readLine returns the next line, or nothing if the line is too long. It is valid until the
// next call.
func readLine(lines *bufio.Reader) ([]byte, error) {
	line, goesOn, err := lines.ReadLine()
	if !goesOn {
		return line, err
	}
	for goesOn && err == nil {
		_, goesOn, err = lines.ReadLine()
	}
	return nil, err
}

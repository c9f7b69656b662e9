package deadletters

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/internal/parse"
)

// filterFlags select dead-letter records. All three commands share them.
type filterFlags struct {
	text, origin, group string
	since, until        string
	at                  []string
	replayed            int64
}

const filterHelp = `Dead-letter records of groupkit, Spring Kafka, Kafka Connect and Kafka Streams are supported.
Filters can be combined. --error matches a substring of the error. You can paste an error
from 'dead-letters list', in which # stands for any number or word.`

func (f *filterFlags) addTo(command *cobra.Command) {
	flags := command.Flags()
	flags.StringVar(&f.text, "error", "", "only records whose error contains this text")
	flags.StringVar(&f.origin, "origin", "", "only records from this original topic, partition or offset: TOPIC[:PARTITION[:OFFSET]]")
	flags.StringVar(&f.group, "group", "", "only records that failed in this group")
	flags.StringVar(&f.since, "since", "", "only records dead-lettered since this time, or this long ago, such as 2h")
	flags.StringVar(&f.until, "until", "", "only records dead-lettered before this time, or more than this long ago, such as 2h")
	flags.StringArrayVar(&f.at, "at", nil, "only this position in the dead-letter topic: PARTITION[:OFFSET]; repeatable")
	flags.Int64Var(&f.replayed, "replayed", 0, "only records that failed again after at least this many replays")
	cmdline.CommandLineOnly(command, "error", "origin", "group", "since", "until", "at", "replayed")
}

func (f *filterFlags) filter(now time.Time, warn func(string)) (deadletters.Filter, error) {
	filter := deadletters.Filter{Error: f.text, Group: f.group, MinReplays: f.replayed}
	if !utf8.ValidString(f.text) {
		return filter, exit.Usagef("invalid --error %q: it is not UTF-8; check the terminal's encoding, or use a shorter part of the error", f.text)
	}
	if f.replayed < 0 {
		return filter, exit.Usagef("invalid --replayed %d: use 0 or more", f.replayed)
	}
	since, err := cmdline.ParseTime("since", f.since, now, warn)
	if err != nil {
		return filter, err
	}
	until, err := cmdline.ParseTime("until", f.until, now, warn)
	if err != nil {
		return filter, err
	}
	filter.Since, filter.Until = since.At, until.At
	if f.origin != "" {
		topic, place, hasPlace := strings.Cut(f.origin, ":")
		filter.Topic = topic
		if hasPlace {
			at, ok := parsePosition(place)
			if !ok || topic == "" {
				return filter, exit.Usagef("invalid --origin %q: use TOPIC[:PARTITION[:OFFSET]], such as orders:3 or orders:3:1500", f.origin)
			}
			filter.Partition, filter.Offset = &at.Partition, at.Offset
		}
	}
	for _, text := range f.at {
		at, ok := parsePosition(text)
		if !ok {
			return filter, exit.Usagef("invalid --at %q: use PARTITION[:OFFSET] of the dead-letter topic, such as 3:1500", text)
		}
		filter.At = append(filter.At, at)
	}
	return filter, nil
}

// emptyFlags returns the flags that were given an empty value, as happens with an unset shell variable.
func emptyFlags(command *cobra.Command) (names []string) {
	command.LocalNonPersistentFlags().VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && flag.Value.String() == "" {
			names = append(names, flag.Name)
		}
	})
	return names
}

// warnOfEmptyFilters is for the commands that only read. A replay rejects empty filters.
func warnOfEmptyFilters(command *cobra.Command, warn func(string)) {
	for _, name := range emptyFlags(command) {
		warn(fmt.Sprintf("--%s is empty, so it matches all records", name))
	}
}

// parsePosition parses PARTITION[:OFFSET].
func parsePosition(text string) (at deadletters.Place, ok bool) {
	number, offset, some := strings.Cut(text, ":")
	partition, err := parse.Partition(number)
	if err != nil {
		return at, false
	}
	at.Partition = partition
	if some {
		n, err := parse.Offset(offset)
		if err != nil {
			return at, false
		}
		at.Offset = &n
	}
	return at, true
}

// positionText is the inverse of parsePosition.
func positionText(at deadletters.Place) string {
	if at.Offset == nil {
		return strconv.Itoa(int(at.Partition))
	}
	return fmt.Sprintf("%d:%d", at.Partition, *at.Offset)
}

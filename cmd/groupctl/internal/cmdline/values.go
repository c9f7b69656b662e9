package cmdline

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/parse"
)

// UseSharedParsers makes the boolean, integer and duration flags of a command and its subcommands
// accept the syntax of package parse, whether they are set on the command line, in the environment or
// in a profile.
func UseSharedParsers(command *cobra.Command) {
	wrap := func(flag *pflag.Flag) {
		if _, wrapped := flag.Value.(sharedValue); !wrapped && normalizers[flag.Value.Type()] != nil {
			flag.Value = sharedValue{flag.Value}
		}
	}
	command.Flags().VisitAll(wrap)
	command.PersistentFlags().VisitAll(wrap)
	for _, child := range command.Commands() {
		UseSharedParsers(child)
	}
}

// normalizers translate a value to pflag's syntax, by flag type.
var normalizers = map[string]func(string) (string, error){
	"bool": printed(parse.Bool), "duration": printed(parse.Duration),
	"int": printed(parse.Int), "int32": printed(parse.Int), "int64": printed(parse.Int),
	"int32Slice": func(text string) (string, error) {
		items := strings.Split(text, ",")
		for i, item := range items {
			n, err := parse.Int(item)
			if err != nil {
				return "", strconv.ErrSyntax // reported with the syntax of the whole list
			}
			items[i] = strconv.FormatInt(n, 10)
		}
		return strings.Join(items, ","), nil
	},
}

func printed[T any](parser func(string) (T, error)) func(string) (string, error) {
	return func(text string) (string, error) {
		value, err := parser(text)
		if err != nil {
			return "", parseError{err}
		}
		return fmt.Sprint(value), nil
	}
}

// parseError is an error from package parse, which can be shown as it is.
type parseError struct{ error }

type sharedValue struct{ pflag.Value }

func (v sharedValue) Set(text string) error {
	text, err := normalizers[v.Type()](text)
	if err != nil {
		return err
	}
	return v.Value.Set(text)
}

// ParsePartitions parses arguments of the form TOPIC (all partitions) or TOPIC:0,2-5.
func ParsePartitions(args []string) ([]predict.TopicPartition, error) {
	var all []predict.TopicPartition
	for _, arg := range args {
		topic, partitions, err := parse.TopicPartitions(arg)
		if err != nil {
			return nil, exit.Usagef("invalid partition list %q: %v", arg, err)
		}
		if partitions == nil {
			partitions = []int32{predict.AllPartitions}
		}
		for _, number := range partitions {
			all = append(all, predict.TopicPartition{Topic: topic, Partition: number})
		}
	}
	return all, nil
}

// ParseTime parses the value of a flag with [parse.Time], and calls warn if it has to assume the date
// or the time zone. An empty text gives the zero time.
func ParseTime(flag, text string, now time.Time, warn func(string)) (parse.Moment, error) {
	if text == "" {
		return parse.Moment{}, nil
	}
	moment, err := parse.Time(text, now)
	if err != nil {
		return moment, exit.Usagef("invalid --%s %q: %v", flag, text, err)
	}
	if moment.Missing != "" {
		warn(fmt.Sprintf("--%s %q has no %s, and is read as %s", flag, text, moment.Missing, moment.At.UTC().Format(time.RFC3339Nano)))
	}
	return moment, nil
}

// NotPast returns the error for a --since that is not in the past.
func NotPast(since string) error {
	return exit.Usagef("--since %q is not in the past; use a duration such as 30m or a time such as 2026-01-31T12:00:00Z", since)
}

// Package parse reads the values that people type into flags, profiles and files: booleans,
// integers, offsets, partition lists, durations and times. It also accepts the forms that Kafka's
// tools and groupctl's tables print, and ignores surrounding spaces.
//
// An error names the cause and the fix. It never repeats the text, which the caller adds together
// with its source, or withholds if it may be a secret.
package parse

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// Bool parses true, yes, on or 1, and false, no, off or 0, in any case. An empty text is an error,
// so that an unset shell variable cannot confirm a change.
func Bool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "t", "yes", "on", "1":
		return true, nil
	case "false", "f", "no", "off", "0":
		return false, nil
	}
	return false, errors.New("use true or false")
}

var (
	grouped    = regexp.MustCompile(`^[+-]?\d{1,3}([,.' \x{a0}\x{202f}]\d{3})+([.,]\d+)?$`)
	scientific = regexp.MustCompile(`^[+-]?\d+([.,]\d+)?[eE][+-]?\d+$`)
	// zeroFraction excludes three zeros, because 1.000 is a thousand in many countries.
	zeroFraction = regexp.MustCompile(`^([+-]?\d+)[.,]00?$`)
	goLiteral    = regexp.MustCompile(`^[+-]?(0[xX][0-9a-fA-F]+|[1-9]\d*(_\d+)+)$`)

	errRange = errors.New("it is out of range; use a smaller number")
)

// ErrNotInt is returned by [Int] for a text that does not resemble an integer.
var ErrNotInt = errors.New("use an integer")

// Int parses an integer. Leading zeros do not make it octal. It also accepts 1500.0, as spreadsheets
// write it, and 1_500 and 0x5dc.
func Int(text string) (int64, error) {
	text = strings.TrimSpace(text)
	n, err := strconv.ParseInt(text, 10, 64)
	if errors.Is(err, strconv.ErrSyntax) {
		switch whole := zeroFraction.FindStringSubmatch(text); {
		case whole != nil:
			n, err = strconv.ParseInt(whole[1], 10, 64)
		case goLiteral.MatchString(text):
			n, err = strconv.ParseInt(text, 0, 64)
		case grouped.MatchString(text):
			return 0, errors.New("use an integer without thousands separators, such as 1500")
		case scientific.MatchString(text):
			return 0, errors.New("scientific notation may have lost digits; use an integer with all its digits")
		default:
			return 0, ErrNotInt
		}
	}
	if err != nil {
		return 0, errRange
	}
	return n, nil
}

// Offset parses an integer that is not negative.
func Offset(text string) (int64, error) {
	n, err := Int(text)
	if n < 0 {
		return 0, errors.New("use 0 or more")
	}
	return n, err
}

// Partition parses a partition number.
func Partition(text string) (int32, error) {
	n, err := Offset(text)
	if n > math.MaxInt32 {
		return 0, errRange
	}
	return int32(n), err
}

// maxPartitions bounds the memory that a mistyped range can take.
const maxPartitions = 1 << 20

// Partitions parses a list of partitions and inclusive ranges, such as 0,2-5.
func Partitions(text string) ([]int32, error) {
	var all []int32
	for part := range strings.SplitSeq(text, ",") {
		first, last, isRange := strings.Cut(part, "-")
		if !isRange {
			last = first
		}
		low, lowErr := Partition(first)
		high, highErr := Partition(last)
		switch {
		case lowErr != nil || highErr != nil:
			return nil, errors.New("use numbers and ranges, such as 0,2-5")
		case high < low:
			return nil, fmt.Errorf("a range is reversed; use %d-%d", high, low)
		case int64(high-low) >= int64(maxPartitions-len(all)):
			return nil, fmt.Errorf("use at most %d partitions", maxPartitions)
		}
		for i := range high - low + 1 {
			all = append(all, low+i)
		}
	}
	return all, nil
}

// TopicPartitions parses orders, orders:0,2-5 or orders[0,2-5]. partitions is nil for a whole topic.
// Topic names cannot contain a colon or a bracket.
func TopicPartitions(text string) (topic string, partitions []int32, err error) {
	text = strings.TrimSpace(text)
	topic, list, some := strings.Cut(text, ":")
	if inside, closed := strings.CutSuffix(text, "]"); closed && !some {
		topic, list, some = strings.Cut(inside, "[")
		if !some {
			topic = ""
		}
	}
	if topic == "" {
		return "", nil, errors.New("it has no topic; use TOPIC or TOPIC:0,2-5")
	}
	if some {
		partitions, err = Partitions(list)
	}
	return topic, partitions, err
}

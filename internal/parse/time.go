package parse

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	isoDuration = regexp.MustCompile(`^p(?:(\d+)w)?(?:(\d+)d)?(?:t(?:(\d+)h)?(?:(\d+)m)?(?:(\d+(?:\.\d+)?)s)?)?$`)
	// calendarUnit matches months and years, including an M that could mean months or minutes.
	calendarUnit = regexp.MustCompile(`^[+-]?(?:[Pp]\d+[YyMm].*|\d+ ?(?:M|mo|months?|y|years?))$`)
	durationTerm = regexp.MustCompile(`^(\d+\.?\d*|\.\d+) ?([a-zµμ]+) ?`)

	errDuration = errors.New("use a duration with a unit, such as 500ms, 30s, 5m or 2d")
)

// Duration parses Go's syntax with the added units d (24 hours) and w (7 days), such as 90s or 2d12h,
// and ISO 8601 as Kafka's tools take it, such as PT2H or P1DT12H.
func Duration(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	if calendarUnit.MatchString(text) {
		return 0, errors.New("months and years have no fixed length; use d for days, or m for minutes")
	}
	rest, negative := strings.CutPrefix(strings.ToLower(text), "-")
	if parts := isoDuration.FindStringSubmatch(rest); parts != nil {
		rest = ""
		for i, unit := range []string{"w", "d", "h", "m", "s"} {
			if parts[i+1] != "" {
				rest += parts[i+1] + unit
			}
		}
	}
	var total time.Duration
	for more := true; more; more = rest != "" {
		term := durationTerm.FindStringSubmatch(rest)
		if term == nil {
			return 0, errDuration
		}
		unit, factor := term[2], time.Duration(1)
		switch unit {
		case "d":
			unit, factor = "h", 24
		case "w":
			unit, factor = "h", 7*24
		}
		d, err := time.ParseDuration(term[1] + unit)
		if err != nil {
			return 0, errDuration
		}
		if d > (math.MaxInt64-total)/factor {
			return 0, errRange
		}
		total, rest = total+d*factor, rest[len(term[0]):]
	}
	if negative {
		total = -total
	}
	return total, nil
}

// A Moment is a parsed time.
type Moment struct {
	At time.Time
	// Relative reports that the same text means another time later.
	Relative bool
	// Missing is the part that the text left out and [Time] assumed: "time zone", "date" or "".
	Missing string
}

const (
	clockPattern = `(\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)?`
	zonePattern  = ` ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)`
)

var (
	dateTime  = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)(?:[T ]` + clockPattern + `(?:` + zonePattern + `)?)?$`)
	timeOfDay = regexp.MustCompile(`^` + clockPattern + `(?:` + zonePattern + `)?$`)
	localDate = regexp.MustCompile(`^\d\d?[/.-]\d\d?[/.-]\d\d`)
	namedZone = regexp.MustCompile(`:\d\d(?:\.\d+)? ?[A-Z]{3,5}$`)

	errTime = errors.New("use a duration such as 30m or 2d, or a time such as 2026-01-31T12:00:00Z")
)

// Time parses one of:
//
//   - a [Duration] before now;
//   - an ISO 8601 date, with an optional time and zone. The default zone is UTC, as in Kafka's tools;
//   - a time of day with a zone, which means its latest occurrence, as in groupctl's tables;
//   - a Unix timestamp that [Epoch] accepts.
func Time(text string, now time.Time) (Moment, error) {
	text = strings.TrimSpace(text)
	upper := strings.ToUpper(text)
	if parts := dateTime.FindStringSubmatch(upper); parts != nil {
		at, err := assemble(parts[1], parts[2], parts[3], parts[4])
		if parts[4] == "" {
			return Moment{At: at, Missing: "time zone"}, err
		}
		return Moment{At: at}, err
	}
	if parts := timeOfDay.FindStringSubmatch(upper); parts != nil {
		if parts[3] == "" {
			return Moment{}, errors.New("it has no date or time zone; use a time such as 2026-01-31T12:00:00Z, or a duration such as 1h30m")
		}
		at, err := assemble(now.UTC().AddDate(0, 0, 2).Format(time.DateOnly), parts[1], parts[2], parts[3])
		for at.After(now.Add(time.Minute)) { // tables allow for that much clock skew
			at = at.Add(-24 * time.Hour)
		}
		return Moment{At: at, Relative: true, Missing: "date"}, err
	}
	ago, err := Duration(text)
	switch {
	case err == nil && ago < 0:
		return Moment{}, errors.New("a duration already counts back from now; remove the minus sign")
	case err == nil:
		return Moment{At: now.Add(-ago), Relative: true}, nil
	case !errors.Is(err, errDuration):
		return Moment{}, err
	case localDate.MatchString(text):
		return Moment{}, errors.New("the order of day and month is ambiguous; use YYYY-MM-DD, such as 2026-01-31")
	case namedZone.MatchString(upper):
		return Moment{}, errors.New("time zone names are ambiguous; use Z for UTC, or an offset such as +05:30")
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		if at, ok := Epoch(n, now); ok {
			return Moment{At: at}, nil
		}
	}
	return Moment{}, errTime
}

// assemble parses the parts of a time, of which all but date may be empty.
func assemble(date, clock, seconds, zone string) (time.Time, error) {
	if clock == "" {
		clock = "00:00"
	}
	if seconds == "" {
		seconds = ":00"
	}
	isOffset := strings.HasPrefix(zone, "+") || strings.HasPrefix(zone, "-")
	if !isOffset {
		zone = "Z"
	} else {
		zone = (strings.ReplaceAll(zone, ":", "") + "00")[:len("+0530")]
	}
	at, err := time.Parse("2006-01-02T15:04:05Z0700", date+"T"+clock+seconds+zone)
	if err != nil {
		return time.Time{}, errors.New("there is no such date or time; use YYYY-MM-DD and a 24-hour clock")
	}
	return at, nil
}

// Epoch interprets n as a Unix timestamp in seconds, milliseconds, microseconds or nanoseconds. It
// reports whether one of them gives a plausible time: within the last 15 years or the next year.
func Epoch(n int64, now time.Time) (time.Time, bool) {
	from, until := now.AddDate(-15, 0, 0).Unix(), now.AddDate(1, 0, 0).Unix()
	for _, perSecond := range []int64{1, 1e3, 1e6, 1e9} {
		if seconds := n / perSecond; seconds >= from && seconds <= until {
			return time.Unix(seconds, n%perSecond*(1e9/perSecond)).UTC(), true
		}
	}
	return time.Time{}, false
}

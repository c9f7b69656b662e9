package group

import (
	"strings"
	"testing"
	"time"
)

func TestParsePeriod(t *testing.T) {
	const noon = "2020-01-31T12:00:00Z"
	for _, test := range []struct {
		since, until string
		want         time.Duration
		err          string
	}{
		{since: "1h", want: time.Hour},
		{since: "1h", until: noon, want: time.Hour},
		{since: "2020-01-31T11:50:00Z", until: noon, want: 10 * time.Minute},
		{since: "3h", until: "30m", want: 3 * time.Hour},
		{since: "2m", until: noon, want: 2 * time.Minute},
		{since: noon, until: noon, err: "is not before --until"},
		{since: "1h", until: "2999-01-31T12:00:00Z", err: "is in the future"},
		{since: "1h", until: "soon", err: "invalid --until"},
	} {
		how, err := parsePeriod(test.since, test.until, func(string) {})
		switch {
		case test.err != "":
			if err == nil || !strings.Contains(err.Error(), test.err) {
				t.Errorf("%+v: got the error %v", test, err)
			}
		case err != nil, how.Since != test.want, how.Until.IsZero() != (test.until == ""):
			t.Errorf("%+v: got %v until %v, and the error %v", test, how.Since, how.Until, err)
		}
	}
}

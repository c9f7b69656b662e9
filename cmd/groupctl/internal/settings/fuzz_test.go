package settings

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/fuzztest"
)

// Errors show no value, only known settings are accepted, and profiles that are written again read the same.
func FuzzProfiles(f *testing.F) {
	known := []string{"bootstrap-server", "tls", "user", "password-file"}
	f.Add("# clusters\n[prod]\nbootstrap-server = a:9093,b:9093\nTLS = true\npassword-file = ~/hunter2\n\n; local\n[ dev ]\nuser=\"hunter2\"\n")
	f.Add("[prod]\npassword = hunter2\n")
	f.Fuzz(func(t *testing.T, text string) {
		var want map[string]map[string]string
		var err error
		fuzztest.Bounded(t, len(text), func() { want, err = parseProfiles(text, known) })
		if err != nil {
			if !strings.HasPrefix(err.Error(), "line ") || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("got %q, want a line number and no value", err)
			}
			return
		}
		var written strings.Builder
		for profile, values := range want {
			fmt.Fprintf(&written, "[%s]\n", profile)
			for name, value := range values {
				if !slices.Contains(known, name) {
					t.Errorf("got the setting %q, want one of %q", name, known)
				}
				if value == strings.Trim(value, `"`) { // a value that starts or ends with a quote cannot be quoted
					value = `"` + value + `"`
				}
				fmt.Fprintf(&written, "%s = %s\n", name, value)
			}
		}
		if got, err := parseProfiles(written.String(), known); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %q, %v from %q, want %q", got, err, &written, want)
		}
	})
}

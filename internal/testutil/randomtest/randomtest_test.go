package randomtest

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestCasesAreDeterministic(t *testing.T) {
	setOrUnset(t, seedVariable, "")
	setOrUnset(t, timeVariable, "")
	var one, other []uint64
	for r := range Cases(t, 20) {
		one = append(one, r.Uint64())
	}
	for r := range Cases(t, 20) {
		other = append(other, r.Uint64())
	}
	if len(one) != 20 || fmt.Sprint(one) != fmt.Sprint(other) {
		t.Errorf("got %v and then %v, want the same 20 values", one, other)
	}
}

func TestDrawsAreUniformAcrossCases(t *testing.T) {
	setOrUnset(t, seedVariable, "")
	setOrUnset(t, timeVariable, "")
	const cases, sides = 6000, 6
	for draw := range 3 {
		var times [sides]int
		for r := range Cases(t, cases) {
			for range draw {
				r.Uint64()
			}
			times[r.IntN(sides)]++
		}
		for side, n := range times {
			if n < cases/sides*9/10 || n > cases/sides*11/10 {
				t.Errorf("draw %d: got %d in %d of %d cases, want about a sixth", draw, side, n, cases)
			}
		}
	}
}

func TestTheEnvironmentChoosesTheCases(t *testing.T) {
	for _, test := range []struct {
		seed, duration string
		want           choice
		fails          string
	}{
		{"", "", choice{first: 1, least: 9}, ""},
		{"77", "", choice{first: 77, least: 1, counted: true}, ""},
		{"77", "3s", choice{first: 77, least: 9, duration: 3 * time.Second}, ""},
		{"-1", "", choice{}, `GROUPKIT_SEED is "-1"`},
		{"1", "10", choice{}, `GROUPKIT_FUZZTIME is "10"`},
		{"1", "-1s", choice{}, `GROUPKIT_FUZZTIME is "-1s"`},
	} {
		t.Run(test.seed+" "+test.duration, func(t *testing.T) {
			setOrUnset(t, seedVariable, test.seed)
			setOrUnset(t, timeVariable, test.duration)
			got, err := choose(9)
			switch {
			case test.fails != "" && (err == nil || !strings.Contains(err.Error(), test.fails)):
				t.Errorf("got the error %v, want %s", err, test.fails)
			case test.fails == "" && (err != nil || got != test.want):
				t.Errorf("got %+v, %v, want %+v", got, err, test.want)
			}
		})
	}
}

func TestTheEnvironmentSetsTheNumberOfCases(t *testing.T) {
	setOrUnset(t, timeVariable, "")
	setOrUnset(t, seedVariable, "77")
	setOrUnset(t, countVariable, "3")
	want := choice{first: 77, least: 3, counted: true}
	if got, err := choose(9); err != nil || got != want {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	setOrUnset(t, countVariable, "0")
	if _, err := choose(9); err == nil {
		t.Error("got no error for zero cases, want one")
	}
}

func setOrUnset(t *testing.T, name, value string) {
	t.Setenv(name, value)
	if value == "" {
		os.Unsetenv(name)
	}
}

// failVariable tells the child process of the next test how to fail.
const failVariable = "GROUPKIT_TEST_FAILS_BY"

// Fails a case in each possible way, and checks that the logged command reproduces it.
func TestLoggedCommandReproducesFailure(t *testing.T) {
	if by := os.Getenv(failVariable); by != "" {
		ran := 0
		for r := range Cases(t, 1000) {
			if ran++; r.IntN(50) != 0 {
				continue
			}
			switch text := fmt.Sprintf("drew %d", r.Uint64()); by {
			case "Errorf":
				t.Error(text)
			case "Fatalf":
				t.Fatal(text)
			case "panic":
				panic(text)
			}
		}
		return
	}
	setOrUnset(t, seedVariable, "")
	setOrUnset(t, timeVariable, "")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	drew := regexp.MustCompile(`drew \d+`)
	command := regexp.MustCompile(`repeat this case: (GROUPKIT_SEED=\d+) go test (?:-tags \S+ )?github.com/groupkit/groupkit/internal/testutil/randomtest -run '(.+)'`)
	for _, by := range []string{"Errorf", "Fatalf", "panic"} {
		run := func(pattern string, environment ...string) string {
			child := exec.Command(self, "-test.run", pattern)
			child.Env = append(os.Environ(), append(environment, failVariable+"="+by)...)
			out, err := child.CombinedOutput()
			if err == nil {
				t.Fatalf("%s: the child passed, want a failure: %s", by, out)
			}
			return string(out)
		}
		first := run("^" + t.Name() + "$")
		found := command.FindStringSubmatch(first)
		if found == nil || len(command.FindAllString(first, -1)) != 1 {
			t.Fatalf("%s: want exactly one logged command, got: %s", by, first)
		}
		again := run(found[2], found[1])
		if a, b := drew.FindString(first), drew.FindString(again); a == "" || a != b {
			t.Errorf("%s: want the repeat to draw %q, got %q", by, a, b)
		}
	}
}

package shell

import (
	"os/exec"
	"runtime"
	"testing"
)

func TestJoin(t *testing.T) {
	for word, want := range map[string]string{
		"orders-1.eu":  "orders-1.eu",
		"":             "''",
		"two words":    "'two words'",
		"$(date) `x`":  "'$(date) `x`'",
		"it's":         `'it'\''s'`,
		"~":            "'~'",
		"größe":        "'größe'",
		"a\n1'\\\x1b[": `$'a\0121\'\\\033['`,
		"\xff":         `$'\377'`,
	} {
		if got := joinFor("linux", "a", word); got != "a "+want {
			t.Errorf("%q: got %s, want %s", word, got, want)
		}
		bash, err := exec.LookPath("bash")
		if err != nil || runtime.GOOS == "windows" {
			continue
		}
		if read, err := exec.Command(bash, "-c", "printf %s "+Join(word)).Output(); err != nil || string(read) != word {
			t.Errorf("bash: want %q, got %q, %v", word, read, err)
		}
	}
}

func TestJoinOnWindows(t *testing.T) {
	for word, want := range map[string]string{
		"orders-1.eu":         "orders-1.eu",
		"":                    `""`,
		`.\undo.json`:         `".\undo.json"`,
		`C:\Program Files\`:   `"C:\Program Files\\"`,
		`\\host\c$\undo.json`: `"\\host\c$\undo.json"`,
		"a:9092,b:9092":       `"a:9092,b:9092"`,
		"it's R&D":            `"it's R&D"`,
		`a" & "b`:             `"a"" & ""b"`,
		"$(date) `x”":         "\"`$(date) ``x`”\"",
		"a\n":                 "\"a`u{a}\"",
	} {
		if got := joinFor("windows", word); got != want {
			t.Errorf("%q: got %s, want %s", word, got, want)
		}
	}
}

func TestOfGroup(t *testing.T) {
	for group, want := range map[string]string{
		"my orders": "group reset " + Join("my orders") + " --to 5",
		"-x":        "group reset --to 5 -- -x",
	} {
		if got := OfGroup("reset", group, "--to", "5"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

package clientfile

import (
	"encoding/base64"
	"flag"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
)

var askJava = flag.Bool("ask-java", false, "regenerate testdata/java; needs openssl and JDK 11 or later")

// The expected results were recorded from java.util.Properties, for random texts that use its whole syntax.
func TestPropertiesAreReadAsJavaReadsThem(t *testing.T) {
	const recorded = "testdata/java/properties.txt"
	if *askJava {
		if err := os.WriteFile(recorded, javaReads(t, randomProperties(1000)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	results, err := os.ReadFile(recorded)
	if err != nil {
		t.Fatal(err)
	}
	decode := func(text string) string {
		decoded, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		return string(decoded)
	}
	compared := 0
	for line := range strings.Lines(string(results)) {
		fields := strings.Fields(line)
		text := decode(strings.TrimPrefix(fields[0], "text:"))
		want, rejected := map[string]string{}, false
		for _, field := range fields[1:] {
			key, value, isPair := strings.Cut(field, ":")
			if rejected = !isPair; isPair {
				want[decode(key)] = decode(value)
			}
		}
		decoded, err := textfile.DecodeProperties([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		read, err := parseProperties(decoded)
		got := map[string]string{}
		for key, property := range read {
			got[key] = property.value
		}
		delete(got, "") // an empty key is never looked up
		delete(want, "")
		if rejected != (err != nil) || !rejected && !maps.Equal(got, want) {
			t.Errorf("%q\ngot  %q, %v\nwant %q, rejected: %v", text, got, err, want, rejected)
		}
		compared++
	}
	if compared < 1000 {
		t.Errorf("compared %d texts, want at least 1000", compared)
	}
}

// randomProperties returns n random properties texts, one per line in Base64.
func randomProperties(n int) string {
	pieces := []string{"a", "b", "key", "value", `\`, `\`, `\\`, "\n", "\n", "\r\n", "\r", " ", "  ", "\t", "\f", "=", "=", ":", "#", "!", `"`,
		`\u00e4`, `\uD83D\uDE00`, `\u65E5`, `\u12`, `\t`, `\n`, `\q`, "\xE4", "\xC3\xA4", "\v"}
	random := rand.New(rand.NewPCG(1, 2))
	var texts strings.Builder
	for range n {
		var text strings.Builder
		for range 3 + random.IntN(20) {
			text.WriteString(pieces[random.IntN(len(pieces))])
		}
		texts.WriteString(base64.StdEncoding.EncodeToString([]byte(text.String())) + "\n")
	}
	return texts.String()
}

func javaReads(t *testing.T, texts string) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "texts")
	if err := os.WriteFile(path, []byte(texts), 0o600); err != nil {
		t.Fatal(err)
	}
	results, err := exec.Command("java", "testdata/java/Properties.java", path).Output()
	if err != nil {
		t.Fatal(err)
	}
	return results
}

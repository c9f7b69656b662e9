package explain

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/simulate/explaintest"
)

const explainPage = "../../../docs/groupctl/rebalances.md"

var explainPageMu sync.Mutex

// documentExplain writes groupctl's output for the group into the manual, if that has a block with
// this name.
func documentExplain(t *testing.T, ctl harness.Groupctl, g *explaintest.Group, name string, recorded time.Duration) {
	begin := "<!-- seen: " + name + " -->\n```console\n"
	if page, err := os.ReadFile(explainPage); err != nil || !strings.Contains(string(page), begin) {
		return
	}
	events := filepath.Join(t.TempDir(), "members.jsonl")
	writeLogs(t, events)
	lasts := recorded - time.Second
	command := exec.CommandContext(t.Context(), ctl.Path, "-b", strings.Join(ctl.Cluster.Seeds(), ","), "group", "explain", g.Name,
		"--for", lasts.String(), "--since", "1s", "--events", events)
	// Write the logs as late as possible, because members start during the recording.
	defer time.AfterFunc(lasts-2*time.Second, func() { writeLogs(t, events, g.Logs()...) }).Stop()
	var stderr bytes.Buffer
	command.Stderr = &stderr
	printed, err := command.Output()
	if err != nil {
		t.Errorf("groupctl group explain: %v: %s", err, stderr.String())
		return
	}
	text := strings.ReplaceAll(strings.ReplaceAll(string(printed), g.Name, "orders"), g.Topic, "orders")
	text = fmt.Sprintf("$ groupctl -b localhost:9092 group explain orders --for %s --events members.jsonl\n%s", recorded, formatForManual(text))
	explainPageMu.Lock()
	defer explainPageMu.Unlock()
	page, err := os.ReadFile(explainPage)
	if err != nil {
		t.Error(err)
		return
	}
	before, rest, _ := strings.Cut(string(page), begin)
	_, after, closed := strings.Cut(rest, "```\n")
	if !closed {
		t.Errorf("%s: the block %q is not closed", explainPage, name)
		return
	}
	if err := os.WriteFile(explainPage, []byte(before+begin+text+"```\n"+after), 0o644); err != nil {
		t.Error(err)
	}
}

var (
	otherTopic  = regexp.MustCompile(`topic-TestExplainFindsTheCause-[\w-]+`)
	timelineRow = regexp.MustCompile(`^ +\d+  [a-z]`)
	firstLine   = regexp.MustCompile(`^   (→ |\d\d:\d\d:\d\dZ  )?`)
)

// formatForManual uses the topic names of the manual, and wraps the lines again.
func formatForManual(text string) string {
	const width = 88
	var out []string
	indent := ""
	for line := range strings.Lines(otherTopic.ReplaceAllString(text, "payments")) {
		line = strings.TrimSuffix(line, "\n")
		first := firstLine.FindString(line)
		if first == "" || len(out) == 0 || timelineRow.MatchString(line) {
			out, indent = append(out, line), ""
			continue
		}
		words := strings.Fields(line[len(first):])
		if continues := strings.HasPrefix(line, "    ") || first == "   " && indent == "   "; continues && indent != "" {
			first = "" // continues the previous line
		} else {
			indent = strings.Repeat(" ", len([]rune(first)))
			out = append(out, first)
		}
		for _, word := range words {
			last := &out[len(out)-1]
			switch {
			case strings.TrimSpace(*last) == "" || strings.HasSuffix(*last, " "):
				*last += word
			case len([]rune(*last))+1+len([]rune(word)) > width:
				out = append(out, indent+word)
			default:
				*last += " " + word
			}
		}
	}
	return strings.Join(out, "\n") + "\n"
}

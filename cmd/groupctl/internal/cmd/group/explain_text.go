package group

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
)

// diagnosisText prints a diagnosis as paragraphs rather than columns.
func diagnosisText(t *output.Table, d explain.Diagnosis) {
	short := func(text string) string { return text }
	if !t.Wide() {
		short = shortNames(d)
	}
	members := ""
	if d.Members != nil {
		members = ", " + output.Count(*d.Members, "member")
	}
	state := d.State
	if state == "" {
		state = "state unknown"
	}
	lasted := strings.Replace(d.To.Sub(d.From).Round(time.Second).String(), "m0s", "m", 1)
	t.Line("", fmt.Sprintf("%s: %s%s; %s seen in %s", output.Name(d.Group), output.Printable(state), members, output.Count(d.Rebalances, "rebalance"), lasted))
	if d.Progress != nil {
		t.Paragraph("", "", d.Progress.String())
	}
	accounts(t, d)
	for i, v := range d.Verdicts {
		t.Gap()
		t.Line(fmt.Sprintf("%d. ", i+1), fmt.Sprintf("%s (%s%s)", strings.ToUpper(causeText(v.Cause)), v.Sure, shares(v, d.Rebalances)))
		t.Paragraph("   ", "   ", short(v.Says))
		for _, e := range v.Evidence {
			t.Paragraph(fmt.Sprintf("   %s  ", output.Clock(e.At, "")), "              ", short(e.Text))
		}
		t.Paragraph("   → ", "     ", short(adviceOnce(v.Do, d.Verdicts[:i])))
	}
	reasons(t, d.Reasons)
	if len(d.Unknown) > 0 {
		t.Gap()
		for _, u := range d.Unknown {
			t.Paragraph("not seen: ", "          ", short(u))
		}
	}
}

// maxReasons is how many reasons are printed without -o wide.
const maxReasons = 10

// reasons prints the latest reasons that the group's leaders announced.
func reasons(t *output.Table, all []explain.Reason) {
	if len(all) == 0 {
		return
	}
	title := "the leader's reasons:"
	if len(all) > maxReasons && !t.Wide() {
		title = fmt.Sprintf("the leader's last %d of %d reasons (-o wide shows all):", maxReasons, len(all))
		all = all[len(all)-maxReasons:]
	}
	t.Gap()
	t.Line("", title)
	for _, r := range all {
		t.Paragraph(fmt.Sprintf("   %s  ", output.Clock(r.At, "")), "              ", fmt.Sprintf("generation %d: %q", r.Generation, r.Text))
	}
}

// shortAdvice is the length up to which repeating a passage is clearer than referring to it.
const shortAdvice = 80

// adviceOnce replaces the passages of advice that earlier verdicts have with references to those verdicts.
func adviceOnce(advice string, earlier []explain.Verdict) string {
	if same := slices.IndexFunc(earlier, func(v explain.Verdict) bool { return v.Do == advice }); same >= 0 {
		return fmt.Sprintf("See the advice of verdict %d.", same+1)
	}
	var text strings.Builder
	for sentences := strings.SplitAfter(advice, ". "); len(sentences) > 0; {
		count, verdict := sharedPassage(sentences, earlier)
		if count == 0 {
			text.WriteString(sentences[0])
			sentences = sentences[1:]
			continue
		}
		fmt.Fprintf(&text, "See also the advice of verdict %d. ", verdict+1)
		sentences = sentences[count:]
	}
	return strings.TrimSpace(text.String())
}

// sharedPassage returns how many of the first sentences are in the advice of a verdict, and that verdict's index.
// The count is 0 if the passage is short.
func sharedPassage(sentences []string, verdicts []explain.Verdict) (count, index int) {
	for count = len(sentences); count > 0; count-- {
		passage := strings.TrimSpace(strings.Join(sentences[:count], ""))
		index = slices.IndexFunc(verdicts, func(v explain.Verdict) bool { return strings.Contains(v.Do, passage) })
		if index >= 0 && len(passage) > shortAdvice {
			return count, index
		}
	}
	return 0, 0
}

// logResource is how messages name the resource of the ACLs for a group's history.
const logResource = "on the topic __consumer_offsets"

func isLogDenial(p inspect.Problem) bool {
	return p.Code == inspect.CodeNotAuthorized && strings.HasSuffix(p.Message, logResource)
}

// mergeLogDenials replaces the entries of [explain.Diagnosis.Unknown] that ask for READ on __consumer_offsets
// with one. Every other ACL has only one entry.
func mergeLogDenials(unknown []string) []string {
	merged := []string{"the history: grant DESCRIBE and READ " + logResource}
	for _, entry := range unknown {
		if !strings.Contains(entry, "READ "+logResource) {
			merged = append(merged, entry)
		}
	}
	return merged
}

// quoted matches a quoted name in the text of a diagnosis.
var quoted = regexp.MustCompile(`"[^"\\\s]+"`)

// uuidLength is the length of a UUID as text.
const uuidLength = 36

// shortNames returns a function that shortens the member IDs in a diagnosis, as tables do, and the
// client IDs that contain a UUID.
func shortNames(d explain.Diagnosis) func(text string) string {
	var ids []string
	for _, v := range d.Verdicts {
		for _, m := range v.Members {
			ids = append(ids, m.ID)
			if len(m.ClientID) > uuidLength {
				ids = append(ids, m.ClientID)
			}
		}
	}
	who := output.ShortIDs(ids)
	return func(text string) string {
		return quoted.ReplaceAllStringFunc(text, func(word string) string {
			id := word[1 : len(word)-1]
			if output.IsClassicID(id) || slices.Contains(ids, id) {
				return `"` + who(id) + `"`
			}
			return word
		})
	}
}

// shares describes how many of the rebalances a verdict explains or prolongs.
func shares(v explain.Verdict, of int) string {
	rebalances := output.Count(of, "rebalance")
	switch {
	case v.Cause == explain.Empty: // the rebalances attributed to it did not empty the group
	case v.Explains > 0 && v.Cause == explain.Unexplained:
		return fmt.Sprintf(", %d of %s", v.Explains, rebalances)
	case v.Explains > 0 && v.Prolongs > 0:
		return fmt.Sprintf(", accounts for %d and prolonged %d of %s", v.Explains, v.Prolongs, rebalances)
	case v.Explains > 0:
		return fmt.Sprintf(", accounts for %d of %s", v.Explains, rebalances)
	case v.Prolongs > 0:
		return fmt.Sprintf(", prolonged %d of %s", v.Prolongs, rebalances)
	}
	return ""
}

// accounts prints the number of rebalances per cause, if there is more than one cause.
func accounts(t *output.Table, d explain.Diagnosis) {
	severalCauses := len(d.Accounts) >= 2 || d.Unseen != 0
	if !severalCauses || d.Rebalances == 0 {
		return
	}
	line := func(n int, what string) { t.Line(fmt.Sprintf("%6d  ", n), what) }
	for _, a := range d.Accounts {
		switch {
		case a.AutoBalance > 0:
			line(a.Rebalances, fmt.Sprintf("normal, of which AutoBalance or a move limit triggered %d", a.AutoBalance))
		case a.Cause == explain.Fine:
			line(a.Rebalances, "normal: members joined, left or requested a rebalance")
		case a.Verdict != nil:
			line(a.Rebalances, fmt.Sprintf("verdict %d, %s", *a.Verdict+1, causeText(a.Cause)))
		}
	}
	if d.Unseen > 0 {
		line(d.Unseen, "more, inferred from gaps in the generation numbers")
	}
}

func causeText(c explain.Cause) string { return strings.ReplaceAll(string(c), "-", " ") }

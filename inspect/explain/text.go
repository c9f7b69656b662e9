package explain

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// memberName formats a member's name for a message.
func memberName(m watch.MemberRef) string {
	switch {
	case m.Instance != nil:
		return fmt.Sprintf("%q", *m.Instance)
	case m.ID == "" && m.ClientID == "":
		return "an unidentified client"
	case m.ID == "":
		return fmt.Sprintf("a client %q", m.ClientID)
	}
	return fmt.Sprintf("%q", m.ID)
}

// describeClient names a client independently of its member ID.
func describeClient(m watch.MemberRef) string {
	if m.Instance != nil {
		return fmt.Sprintf("%q", *m.Instance)
	}
	if m.Host == "" && m.ClientID == "" {
		return memberName(m)
	}
	if m.Host == "" {
		return fmt.Sprintf("the client %q", m.ClientID)
	}
	return fmt.Sprintf("the client %q at %s", m.ClientID, strings.TrimPrefix(m.Host, "/"))
}

func memberNames(members []watch.MemberRef) string {
	const limit = 4
	var names []string
	for i, m := range members {
		if i == limit {
			names = append(names, fmt.Sprintf("%d more", len(members)-limit))
			break
		}
		names = append(names, memberName(m))
	}
	return joinWithAnd(names)
}

// The most characters that are quoted from a member's log, in a summary and in evidence.
const shortQuote, longQuote = 100, 300

// quoteUpTo quotes the words of text that fit in limit characters, and marks an omission. It cuts a word only if
// the first one is too long.
func quoteUpTo(text string, limit int) string {
	if utf8.RuneCountInString(text) <= limit {
		return strconv.Quote(text)
	}
	words, _, found := strings.CutLast(fmt.Sprintf("%.*s", limit+1, text), " ")
	if !found {
		words = fmt.Sprintf("%.*s", limit, text)
	}
	return strconv.Quote(words + " …")
}

// joinWithAnd joins words with commas and "and".
func joinWithAnd(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " and " + words[len(words)-1]
}

func times(n int) string {
	switch n {
	case 1:
		return "once"
	case 2:
		return "twice"
	}
	return fmt.Sprintf("%d times", n)
}

func countNoun(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// frequency describes how often something happened, such as "every 45s, 4
// times".
func frequency(at []time.Time) string {
	n := len(at)
	if n < 2 {
		return times(n)
	}
	at = slices.CompactFunc(slices.SortedFunc(slices.Values(at), time.Time.Compare), time.Time.Equal)
	n = len(at)
	if n < 2 {
		return times(n)
	}
	span := at[n-1].Sub(at[0])
	mean := span / time.Duration(n-1)
	if n >= 3 {
		regular := true
		for i := 1; i < n; i++ {
			gap := at[i].Sub(at[i-1])
			regular = regular && gap > mean*7/10 && gap < mean*13/10
		}
		if regular {
			return fmt.Sprintf("every %s, %s", about.Duration(mean), times(n))
		}
	}
	return fmt.Sprintf("%s within %s", times(n), about.Duration(span))
}

// generationOf names a rebalance by its generation, or by its epoch with
// KIP-848.
func generationOf(r *rebalance) string {
	switch {
	case r.after.Generation == nil:
		return "a rebalance"
	case r.after.Type == "classic":
		return fmt.Sprintf("generation %d", *r.after.Generation)
	}
	return fmt.Sprintf("epoch %d", *r.after.Generation)
}

// abbreviateList lists the first names and counts the others.
func abbreviateList(names []string, between string) string {
	const limit = 3
	if len(names) > limit {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], between), len(names)-limit)
	}
	return strings.Join(names, between)
}

// describeSpan describes the time between the earliest and the latest of at.
func describeSpan(at []time.Time) string {
	return fmt.Sprintf("within %s", about.Duration(slices.MaxFunc(at, time.Time.Compare).Sub(slices.MinFunc(at, time.Time.Compare))))
}

func lowerFirst(s string) string {
	if s != "" && s[0] >= 'A' && s[0] <= 'Z' {
		return string(s[0]-'A'+'a') + s[1:]
	}
	return s
}

func upperFirst(s string) string {
	if s != "" && s[0] >= 'a' && s[0] <= 'z' {
		return string(s[0]-'a'+'A') + s[1:]
	}
	return s
}

func plural(n int, singular, more string) string {
	if n == 1 {
		return singular
	}
	return more
}

package explain

import (
	"fmt"
	"strings"
	"time"
	"unicode"
)

// Reason is the cause of a rebalance according to the group leader. Only a groupkit leader with
// member.HooksConfig.Announce stores one.
type Reason struct {
	// At is when the rebalance completed.
	At         time.Time `json:"at"`
	Generation int32     `json:"generation"`
	// Text is untrusted, and may contain any characters.
	Text string `json:"text"`
}

func listReasons(h *history) (all []Reason) {
	for _, r := range h.counted() {
		if r.announced != "" {
			all = append(all, Reason{At: r.at.UTC(), Generation: *r.after.Generation, Text: r.announced})
		}
	}
	return all
}

// Parts of the reasons for which a leader rebalances after a fault: its assignor failed, or a member released a
// stalled partition.
const (
	retryReason   = "retrying the assignment after a fallback"
	releaseReason = "refused partitions"
)

// setAnnounced sets the reason that the leader announced, which lists causes as "kind subject: detail; …".
// Only the first is decoded, because the rest may be the text of a Replan. A reason that shows a fault
// is only quoted, so that the rebalance does not count as routine.
func (r *rebalance) setAnnounced(reason string) {
	if reason == "" {
		return
	}
	r.announced = reason
	r.why = fmt.Sprintf("%.300q", reason)
	if strings.Contains(reason, retryReason) || strings.Contains(reason, releaseReason) {
		return
	}
	first, _, _ := strings.Cut(strings.Map(printable, reason), "; ")
	head, detail, _ := strings.Cut(first, ": ")
	kind, subject, _ := strings.Cut(head, " ")
	cause := MemberEventCause{Kind: kind, Member: subject, Detail: detail}
	if kind == "topic" {
		cause = MemberEventCause{Kind: kind, Topic: subject, Detail: detail}
	}
	r.causes = []MemberEventCause{cause}
}

func printable(c rune) rune {
	if !unicode.IsPrint(c) {
		return unicode.ReplacementChar
	}
	return c
}

// setLogged sets the causes that the leader logged, if any. They are more complete than its announcement.
func (r *rebalance) setLogged(causes []MemberEventCause) {
	if len(causes) == 0 {
		return
	}
	var words []string
	for _, c := range causes {
		words = append(words, c.String())
	}
	r.causes = causes
	r.why = abbreviateList(words, ", ")
}

// causesOf returns the causes of one kind that the leader gave.
func (r *rebalance) causesOf(kind string) []MemberEventCause {
	var matching []MemberEventCause
	for _, c := range r.causes {
		if c.Kind == kind {
			matching = append(matching, c)
		}
	}
	return matching
}

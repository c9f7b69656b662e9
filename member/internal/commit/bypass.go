package commit

import (
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// bypassLifetime is how long a bypassing commit is reported and audited, and the time between two warnings.
// The commit may arrive as late as a stray.
const bypassLifetime = strayLifetime

// ErrBypassed is member.ErrCommitBypassed.
var ErrBypassed = errors.New("offsets were committed through Member.Client, so a crash can lose unhandled records: " +
	"remove the calls to CommitUncommittedOffsets, CommitRecords, CommitOffsets, CommitOffsetsSync and CommitMarkedOffsets, " +
	"and any kadm or raw commit for this group; the member commits handled records itself")

// A BypassWatch notices commits for the member's group that its client sends; the Committer's go
// through a channel.Channel. It is a kgo hook, and must also be given the client's requests through Observe.
type BypassWatch struct {
	Group  string
	Logger *slog.Logger

	mu           sync.Mutex
	client       *kgo.Client // the member's
	shared       bool        // another client was created from the same options
	last, warned time.Time
}

// OnNewClient implements kgo.HookNewClient.
func (w *BypassWatch) OnNewClient(client *kgo.Client) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.shared = w.client != nil
	if !w.shared {
		w.client = client
	}
}

// Observe checks a commit that is about to be written.
func (w *BypassWatch) Observe(req *kmsg.OffsetCommitRequest) {
	if req.Group == w.Group && w.record(req.MemberID) {
		w.Logger.Warn("a commit bypassed the member", "group", w.Group, "err", ErrBypassed)
	}
}

// record notes a commit that the Committer did not send, and reports whether to warn about it.
func (w *BypassWatch) record(memberID string) (warn bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.shared { // hooks are not told which client a connection belongs to
		if own, _ := w.client.GroupMetadata(); own == "" || memberID != own {
			return false
		}
	}
	w.last = time.Now()
	warn = w.last.Sub(w.warned) >= bypassLifetime
	if warn {
		w.warned = w.last
	}
	return warn
}

// recent reports whether a commit has bypassed the Committer within bypassLifetime.
func (w *BypassWatch) recent() bool {
	if w == nil {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(w.last) < bypassLifetime
}

// Bypassed returns ErrBypassed if a commit has recently bypassed c, or else nil.
func (c *Committer) Bypassed() error {
	if c.cfg.Bypasses.recent() {
		return ErrBypassed
	}
	return nil
}

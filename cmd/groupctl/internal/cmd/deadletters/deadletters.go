// Package deadletters implements 'groupctl dead-letters': counting, showing and replaying dead-letter
// records.
package deadletters

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect/deadletters"
)

// NewCommand returns the dead-letters command and its subcommands.
func NewCommand(s *session.Session) *cobra.Command {
	return cmdline.NewParent("dead-letters", "Inspect and replay dead-letter topics",
		newListCommand(s),
		newShowCommand(s),
		newReplayCommand(s),
	)
}

// oneTopic requires exactly one topic argument.
func oneTopic(command *cobra.Command, args []string) error {
	return cmdline.NeedOne("dead-letter topic", command, args)
}

// openTopic returns a dead-letter topic that reports progress on stderr. done is the format of the
// report, such as "read %d of %d offsets".
func openTopic(s *session.Session, client *kgo.Client, topic, done string) *deadletters.Topic {
	const every = 2 * time.Second
	last := time.Now()
	return deadletters.In(client, topic, deadletters.OnProgress(func(part, all int64) {
		if now := time.Now(); now.Sub(last) >= every && part < all {
			last = now
			s.Say(fmt.Sprintf(done, part, all))
		}
	}))
}

const offsetsRead = "read %d of %d offsets"

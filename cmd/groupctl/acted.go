package main

import (
	"fmt"
	"net/url"
	"os"
	"os/user"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/internal/shell"
)

// executeFlag adds --execute, without which a command shows its plan only.
func executeFlag(command *cobra.Command, execute *bool, does string) {
	command.Flags().BoolVar(execute, "execute", false, does+" (default: dry run)")
}

// onlyByHand takes flags out of the environment and of profiles, because they say what an
// acting command changes.
func onlyByHand(command *cobra.Command, flags ...string) {
	for _, name := range flags {
		_ = command.Flags().SetAnnotation(name, commandLineOnly, []string{"true"}) // it exists
	}
}

// logAction writes one line that says when something was changed, what, and who asked for it.
func (s *session) logAction(what string) {
	who := "an unknown user"
	if u, err := user.Current(); err == nil {
		who = u.Username
	}
	if host, err := os.Hostname(); err == nil {
		who += " at " + host
	}
	s.say(printable(fmt.Sprintf("%s %s, requested by %s", time.Now().UTC().Format(time.RFC3339), what, who)))
}

// actor returns an actor whose advice can be pasted: its commands find the same cluster.
func (s *session) actor(client *kgo.Client) *act.Actor {
	return act.New(client).WithCommands(s.groupctl()...)
}

// command is another command about a group, to be pasted.
func (s *session) command(name, group string, flags ...string) string {
	return shell.Join(s.groupctl()...) + " " + shell.OfGroup(name, group, flags...)
}

// groupctl is how another command begins that finds the same cluster. It has the flags of this
// command line, except those that may hold a secret; profiles and the environment are there anyway.
func (s *session) groupctl() []string {
	words := []string{"groupctl"}
	f := &s.security
	for _, of := range []struct{ name, value string }{
		{"bootstrap-server", s.bootstrap}, {"profile", s.profile}, {"config", f.config},
		{"tls", strconv.FormatBool(f.tls)}, {"tls-ca", f.ca}, {"tls-cert", f.cert}, {"tls-key", f.key},
		{"sasl", f.mechanism}, {"user", f.user}, {"password-file", f.passwordFile},
		{"token-file", f.token.file}, {"token-url", f.token.url}, {"token-scope", f.token.scope},
	} {
		endpoint, err := url.Parse(of.value)
		switch {
		case s.sources[of.name] != fromCommandLine:
		case of.name == "bootstrap-server":
			words = append(words, "-b", of.value)
		case of.name == "token-url" && (err != nil || endpoint.User != nil || endpoint.RawQuery != ""): // people put passwords there
		default:
			words = append(words, "--"+of.name+"="+of.value)
		}
	}
	return words
}

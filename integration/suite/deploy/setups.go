package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/groupkit/groupkit/integration/suite/internal/peers"
	"github.com/groupkit/groupkit/member"
)

// A setup is one client and configuration in the comparison.
type setup struct {
	Name string // for the table and -setups
	run  func(context.Context, seat) error
	java func(seat) []string // name=value properties of the Java consumer, which is used instead of run

	stateful bool // it loads state for each partition, and runs in the stateful scenario
}

var (
	usual  = tuning{}
	tuned  = tuning{heartbeat: 100 * time.Millisecond} // notices a rebalance quickly
	static = tuning{static: true}
	kip848 = tuning{kip848: true}
)

// setups with the same tuning are comparable.
var setups = []setup{
	{Name: "groupkit", run: usual.groupkit()},
	{Name: "groupkit HandOver", run: usual.groupkit(handOver)},
	{Name: "groupkit Hold", run: usual.groupkit(hold)},
	{Name: "kgo", run: usual.kgo},
	{Name: "sarama", run: usual.sarama},
	{Name: "Java", java: usual.java},

	{Name: "groupkit tuned", run: tuned.groupkit()},
	{Name: "kgo tuned", run: tuned.kgo},
	{Name: "sarama tuned", run: tuned.sarama},
	{Name: "Java tuned", java: tuned.java},

	{Name: "groupkit static", run: static.groupkit()},
	{Name: "groupkit static HandOver", run: static.groupkit(handOver)},
	{Name: "kgo static", run: static.kgo},
	{Name: "sarama static", run: static.sarama},
	{Name: "Java static", java: static.java},

	{Name: "groupkit KIP-848", run: kip848.groupkit()},
	{Name: "kgo KIP-848", run: kip848.kgo},
	{Name: "Java KIP-848", java: kip848.java},

	{Name: "groupkit WarmUp", run: runWarmUp, stateful: true},
	{Name: "kgo stateful", run: runLoadingClient, stateful: true},
}

func handOver(_ seat, config *member.Config) { config.HandOver = true }

func hold(s seat, config *member.Config) {
	config.Hold = member.Hold{For: time.Minute, Label: "pod"}
	config.Traits = member.Traits{Labels: map[string]string{"pod": s.Name}}
}

// choose returns the setups with the given comma-separated names, or all.
func choose(names string) ([]setup, error) {
	if names == "" {
		return setups, nil
	}
	var chosen []setup
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(setups, func(s setup) bool { return s.Name == strings.TrimSpace(name) })
		if i < 0 {
			var all []string
			for _, s := range setups {
				all = append(all, s.Name)
			}
			return nil, fmt.Errorf("unknown setup %q: use one of %s", name, strings.Join(all, ", "))
		}
		chosen = append(chosen, setups[i])
	}
	return chosen, nil
}

// command returns the command that starts a member in this seat.
func (setup setup) command(s seat) (*exec.Cmd, error) {
	if setup.java != nil {
		args := []string{s.Topic, strconv.FormatInt(s.Begin.UnixMilli(), 10), "bootstrap.servers=" + strings.Join(s.Seeds, ","), "group.id=" + s.Group}
		return peers.JavaCommand("Consume", append(args, setup.java(s)...)...), nil
	}
	text, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	command := exec.Command(self)
	command.Env = append(os.Environ(), memberVariable+"="+string(text))
	return command, nil
}

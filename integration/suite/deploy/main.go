// Command deploy measures the cost of a rolling deploy: how long partitions have no handler, and
// how many records are redelivered. For consumers that load state, it measures how long records wait
// during a scale-up and a deploy.
//
//	go run ./deploy [-setups "groupkit,kgo"] [-repeat deploy] [-quiet 3m]
//
// `make bench-deploy` runs it, and it prints the tables of docs/reference/benchmarks.md. simulate/deploy_test.go
// measures the same in virtual time, for CI.
//
// # Method
//
// A group has 10 member processes and 100 partitions, on a cluster of three brokers. Each partition receives a
// record every 200 ms, and a record takes 1 ms to handle. All classic groups use cooperative-sticky assignment.
// There are three disruptions:
//
//   - deploy: every 8 to 12.5 s a member gets SIGTERM, and is replaced 2 s after it exits.
//   - crash: a member gets SIGKILL, and is replaced 2 s later.
//   - coordinator: the coordinator's broker, which hosts none of the topic's partitions, is killed.
//     broker.session.timeout.ms is 5 s.
//
// Each setup runs alone, once the machine is idle; only the two stateful setups run side by side. All clients have
// the same fetch wait, a 45 s session, and a commit every second. Their default heartbeat interval is 3 s.
//
// groupkit heartbeats faster for two minutes after a rebalance, such as the one that starts the group. With -quiet, the
// group first runs for that long without a rebalance, as it usually has before a deploy.
//
// Single runs vary, and -repeat measures five. In a coordinator failure, it varies most how many members of a peer
// drop their partitions.
//
// # Reading the results
//
//   - kgo, and therefore groupkit, sends an early heartbeat 500 ms after a cooperative rebalance, to notice the
//     follow-up rebalance. groupkit also sends heartbeats for its lease, so it can notice a rebalance sooner.
//   - A crash of a dynamic member costs every client about one session. The differences are within the timing of a
//     heartbeat and a commit.
//   - Without HandOver, a static member's partitions wait until it has restarted.
//   - With KIP-848, the brokers set a heartbeat interval of 5 s, and a partition that moves waits for its next owner's
//     heartbeat. The result depends on how the heartbeats line up, so single runs do not rank the clients.
//   - Java auto-commits, and also commits on revocation. Its JVMs start on the shared cores, with only the C1 compiler,
//     and take up to 2 s to stop.
//   - The benchmark's pace probably causes Java's redeliveries in a deploy. A Java member that stops soon after the
//     previous restart reports its partitions as lost, and does not commit.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/suite/internal/peers"
)

func main() {
	if os.Getenv(memberVariable) != "" {
		if err := runMember(); err != nil {
			log.Fatal(err)
		}
		return
	}
	chosen := flag.String("setups", "", "comma-separated names of the setups to measure; all if empty")
	repeat := flag.String("repeat", "", "measure only this disruption (deploy, crash or coordinator), five times")
	quiet := flag.Duration("quiet", 0, "how long a stateless group runs without a rebalance before its first disruption")
	flag.Parse()
	log.SetFlags(log.Ltime)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := compare(ctx, *chosen, disruption(*repeat), *quiet); err != nil {
		log.Fatal(err)
	}
}

// compare runs the scenarios of the named setups.
func compare(ctx context.Context, names string, repeat disruption, quiet time.Duration) error {
	setups, err := choose(names)
	if err != nil {
		return err
	}
	if repeat != "" && !slices.Contains(disruptions, repeat) {
		return fmt.Errorf("invalid -repeat %q: use one of %v", repeat, disruptions)
	}
	var stateless, stateful []setup
	for _, s := range setups {
		if s.stateful {
			stateful = append(stateful, s)
		} else {
			stateless = append(stateless, s)
		}
	}
	if len(stateless) > 0 {
		if err := compareStateless(ctx, stateless, repeat, quiet); err != nil {
			return err
		}
	}
	if len(stateful) > 0 {
		return compareStateful(ctx, stateful)
	}
	return nil
}

// compareStateless measures a deploy, a crash and a coordinator failure, and prints their table. With
// repeat, the setups take turns at that disruption.
func compareStateless(ctx context.Context, setups []setup, repeat disruption, quiet time.Duration) (err error) {
	if slices.ContainsFunc(setups, func(s setup) bool { return s.java != nil }) {
		if err := peers.BuildJava(ctx); err != nil {
			return err
		}
	}
	c, err := cluster.New(ctx)
	if err != nil {
		return err
	}
	defer func() {
		if closed := c.Close(); err == nil {
			err = closed
		}
	}()
	var results []result
	runs, measured := 1, disruptions
	if repeat != "" {
		runs, measured = 5, []disruption{repeat}
	}
	for _, s := range slices.Repeat(setups, runs) {
		r, err := try(ctx, c, s, measured, quiet)
		if err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
		results = append(results, r)
	}
	if repeat != "" {
		fmt.Println(repeatedTable(results, repeat))
		return nil
	}
	fmt.Println(table(results))
	fmt.Println(waitsTable(results))
	return nil
}

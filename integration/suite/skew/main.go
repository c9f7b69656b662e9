// Command skew measures how long records wait when the load is uneven: with AutoBalance, with weights
// by arrival rate, and with clients that balance partition counts. It also finds the smallest group
// that keeps up.
//
//	go run ./skew [-loads even,hot] [-setups "AutoBalance,kgo"] [-sizes ""] [-length 3m -settle 1m]
//
// All groups run side by side, and the groups of one load read the same topic. Handlers sleep, and each
// member handles one record at a time. `make bench-skew` runs it. It prints Markdown tables.
//
// A record takes 200 ms on average. Records arrive in a burst once a second, so some wait almost a second even
// when no member is overloaded. The hot load equals 6.56 members. loads.go describes the distributions of rates
// and handler times, and setups.go the configuration of each client.
//
// With hot partitions, the partitions' rates differ. With expensive records, their handler times differ. The
// two slow members take twice as long for each record. The search for the smallest group tries 7, 8, 12 and 16
// members.
//
// The setup AutoBalance has a Concurrency of 1, whereas AutoBalance pool has to detect the same limit inside
// the handler. Rate weights uses assign.Balanced with each partition's arrival rate as its weight.
//
// kgo, sarama and Java balance partition counts, so a member stays overloaded and its waits grow for as long as
// the test runs. Their results depend on which hot partitions share a member, which varies between runs.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/suite/internal/peers"
)

// A plan says what to measure.
type plan struct {
	setups         []setup
	loads          []load
	featured       load  // the load of the chart and of the other group sizes
	sizes          []int // sorted; includes members
	seed           uint64
	length, settle time.Duration
	brokers, chart string
}

func main() {
	log.SetFlags(log.Ltime)
	p, err := parseFlags()
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := compare(ctx, p); err != nil {
		log.Fatal(err)
	}
}

func parseFlags() (p plan, err error) {
	setupNames := flag.String("setups", "", "comma-separated setups; all if empty: "+names(setups))
	loadNames := flag.String("loads", "", "comma-separated loads; all if empty: "+names(loads))
	featured := flag.String("featured", "hot", "the load for -chart and -sizes; the first of -loads if that omits it")
	sizes := flag.String("sizes", "7,12,16", fmt.Sprintf("comma-separated group sizes to try in addition to %d", members))
	flag.Uint64Var(&p.seed, "seed", 2026, "the seed of the partitions' rates and costs")
	flag.DurationVar(&p.length, "length", 12*time.Minute, "how long records are written")
	flag.DurationVar(&p.settle, "settle", 6*time.Minute, "the first part of -length, which the tables leave out")
	flag.StringVar(&p.brokers, "brokers", "", "comma-separated addresses of an existing test cluster; by default a broker starts in a container")
	flag.StringVar(&p.chart, "chart", "", "the SVG file to write; none if empty")
	flag.Parse()

	if p.settle < 0 || p.length < p.settle+chartStep {
		return p, fmt.Errorf("invalid -settle %s: use 0 or more, and at least %s less than -length %s", p.settle, chartStep, p.length)
	}
	if p.setups, err = choose(setups, *setupNames); err != nil {
		return p, fmt.Errorf("invalid -setups: %w", err)
	}
	if p.loads, err = choose(loads, *loadNames); err != nil {
		return p, fmt.Errorf("invalid -loads: %w", err)
	}
	if _, err = choose(loads, *featured); err != nil {
		return p, fmt.Errorf("invalid -featured: %w", err)
	}
	p.featured = p.loads[max(0, slices.IndexFunc(p.loads, func(l load) bool { return l.name == *featured }))]
	p.sizes = []int{members}
	for text := range strings.FieldsFuncSeq(*sizes, func(r rune) bool { return r == ',' }) {
		size, err := strconv.Atoi(text)
		if err != nil || size < 1 || size > partitions {
			return p, fmt.Errorf("invalid size %q in -sizes: use 1 to %d", text, partitions)
		}
		p.sizes = append(p.sizes, size)
	}
	slices.Sort(p.sizes)
	p.sizes = slices.Compact(p.sizes)
	return p, nil
}

// choose returns the items with the given comma-separated names, or all.
func choose[T fmt.Stringer](all []T, list string) ([]T, error) {
	if list == "" {
		return all, nil
	}
	wanted := strings.Split(list, ",")
	for _, name := range wanted {
		if !slices.ContainsFunc(all, func(item T) bool { return item.String() == name }) {
			return nil, fmt.Errorf("unknown name %q: use one of %s", name, names(all))
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !slices.Contains(wanted, item.String()) }), nil
}

func names[T fmt.Stringer](all []T) string {
	var list []string
	for _, item := range all {
		list = append(list, item.String())
	}
	return strings.Join(list, ",")
}

// compare runs the plan, prints the tables and writes the chart.
func compare(ctx context.Context, p plan) (err error) {
	if slices.ContainsFunc(p.setups, func(s setup) bool { return s.name == javaSetup }) {
		if err := peers.BuildJava(ctx); err != nil {
			return err
		}
	}
	seeds := strings.Split(p.brokers, ",")
	if p.brokers == "" {
		// Each further broker would add a fetch per member, and overload a small machine.
		c, startErr := cluster.New(ctx, cluster.WithNodes(1), cluster.WithPatience(), cluster.WithProperty("group.initial.rebalance.delay.ms", ""))
		if startErr != nil {
			return startErr
		}
		defer func() { err = errors.Join(err, c.Close()) }()
		seeds = c.Seeds()
	}
	measured, err := measure(ctx, p, seeds)
	if err != nil {
		return err
	}
	fmt.Print(report(p, measured))
	if p.chart != "" {
		err = os.WriteFile(p.chart, chart(p, measured), 0o644)
	}
	return errors.Join(err, measured.checkControl(p))
}

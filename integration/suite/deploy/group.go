package main

import (
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/groupkit/groupkit/integration/suite/internal/ledger"
)

const (
	members    = 10
	partitions = 100
	// restartGap is the time from the exit of a process until its replacement is up.
	restartGap = 2 * time.Second
)

// A group is one setup under test.
type group struct {
	setup     setup
	seats     [members]seat
	processes [members]*process
	handlings *ledger.Handlings
}

func newGroup(s setup, seeds []string, name, topic string) *group {
	g := &group{setup: s, handlings: ledger.NewHandlings(partitions)}
	for i := range g.seats {
		g.seats[i] = seat{Setup: s.Name, Seeds: seeds, Group: name, Topic: topic, Name: fmt.Sprintf("%s-%d", name, i)}
	}
	return g
}

// start starts a member, which begins consuming after the given delay.
func (g *group) start(i int, after time.Duration) (err error) {
	g.seats[i].Begin = time.Now().Add(after)
	g.processes[i], err = startProcess(g.setup, g.seats[i], g.handlings)
	return err
}

// replace stops a member and starts its replacement.
func (g *group) replace(i int) error {
	began := time.Now()
	if err := g.processes[i].stop(); err != nil {
		return err
	}
	log.Printf("%s: member %d stopped within %s", g.setup.Name, i, time.Since(began).Round(time.Millisecond))
	return g.start(i, restartGap)
}

// stop stops all members.
func (g *group) stop() error {
	errs := make([]error, members)
	var stopping sync.WaitGroup
	for i, p := range g.processes {
		if p != nil {
			stopping.Go(func() { errs[i] = p.stop() })
		}
	}
	stopping.Wait()
	return errors.Join(errs...)
}

// kill kills all members.
func (g *group) kill() {
	for _, p := range g.processes {
		if p != nil {
			p.Kill()
		}
	}
}

// settled reports whether all started members have handled records recently, and no record has waited long.
func (g *group) settled(w *ledger.Writes) bool {
	lately := time.Now().Add(-2 * time.Second)
	for _, p := range g.processes {
		if p != nil && p.handled.Load() < lately.UnixMicro() {
			return false
		}
	}
	return g.handlings.Missing(w, lately) == 0
}

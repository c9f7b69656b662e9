package main

import (
	"encoding/json"
	"log"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/bench/wire"
)

// delayVariable makes the test binary a peer that responds after the given duration.
const delayVariable = "GROUPKIT_TEST_PEER_DELAY"

func TestMain(m *testing.M) {
	delay, err := time.ParseDuration(os.Getenv(delayVariable))
	if err != nil {
		os.Exit(m.Run())
	}
	if err := json.NewDecoder(os.Stdin).Decode(new(wire.Problem)); err != nil {
		log.Fatal(err)
	}
	time.Sleep(delay)
	if err := json.NewEncoder(os.Stdout).Encode(wire.Result{}); err != nil {
		log.Fatal(err)
	}
}

const testCutOff = 50 * time.Millisecond

// solveSlowly returns the error of a peer whose repetitions take delay in total.
func solveSlowly(t *testing.T, delay, budget time.Duration) error {
	t.Helper()
	command := exec.Command(os.Args[0])
	command.Env = append(os.Environ(), delayVariable+"="+delay.String())
	planner, err := wire.Start(command)
	if err != nil {
		t.Fatal(err)
	}
	defer planner.Stop()
	r := runner{limits: limits{deadline: time.Now().Add(time.Hour), cutOff: testCutOff}, planner: planner}
	_, err = r.solve(t.Context(), wire.Problem{Assignors: []string{"slow"}, Repeat: 100, BudgetMillis: budget.Milliseconds()})
	return err
}

func TestCutOffExcludesRepetitions(t *testing.T) {
	if err := solveSlowly(t, 4*testCutOff, time.Minute); err != nil {
		t.Errorf("got %v, want the result of repetitions that stay within their budget", err)
	}
}

func TestCutOffEndsOneSlowAssignment(t *testing.T) {
	err := solveSlowly(t, time.Minute, testCutOff)
	if err == nil || !strings.HasPrefix(err.Error(), "cut off") {
		t.Errorf("got %v, want the peer to be cut off", err)
	}
}

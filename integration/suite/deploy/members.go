package main

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"
)

// memberVariable holds a seat as JSON. If it is set, this program runs as a member.
const memberVariable = "GROUPKIT_DEPLOY_MEMBER"

// A seat is the configuration of a member. Its replacement has the same seat.
type seat struct {
	Setup        string
	Seeds        []string
	Group, Topic string
	Name         string    // like a pod name
	Begin        time.Time // when the process starts consuming, regardless of its startup time
}

// work is how long each record takes.
const work = time.Millisecond

// handle handles one record and reports it. The report is unbuffered, so it survives a kill.
func handle(partition int32, offset int64) {
	time.Sleep(work)
	line := strconv.AppendInt(nil, int64(partition), 10)
	line = append(strconv.AppendInt(append(line, ' '), offset, 10), ' ')
	line = append(strconv.AppendInt(line, time.Now().UnixMicro(), 10), '\n')
	if _, err := os.Stdout.Write(line); err != nil {
		os.Exit(1) // the parent exited
	}
}

// runMember is the main function of a member. It shuts down on SIGTERM, and exits when its standard
// input closes.
func runMember() error {
	var s seat
	if err := json.Unmarshal([]byte(os.Getenv(memberVariable)), &s); err != nil {
		return err
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(1)
	}()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	chosen, err := choose(s.Setup)
	if err != nil {
		return err
	}
	time.Sleep(time.Until(s.Begin))
	return chosen[0].run(ctx, s)
}

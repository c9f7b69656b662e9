// Command groupctl inspects the leaders of a Kafka cluster: the controller, partition leaders,
// group coordinators and group leaders. It also watches, diagnoses and predicts elections and
// rebalances, previews assignments, resets offsets, replays dead-letter topics, and exports
// consumer lag to Prometheus. Run groupctl --help for the commands.
//
// Data goes to stdout as a table, one JSON object, or one JSON object per event. Everything else
// goes to stderr. The exit codes are:
//
//	0  success
//	1  Kafka or local failure, for example no broker responds
//	2  invalid usage; nothing was sent
//	3  nothing that was requested exists
//	4  a group exceeds --max-lag or --max-age, is still behind after group wait, or
//	   impact finds a change unsafe
//	5  a result with errors: data is missing, or a check of the cluster failed
//
// It supports plaintext, TLS and SASL (PLAIN, SCRAM, OAUTHBEARER and AWS_MSK_IAM), configured by
// flags or by the client properties file of Kafka's tools.
//
// The command only handles flags, output and exit codes. The same data is available in Go from
// this module's packages, starting with inspect.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/demo"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/root"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
)

func main() {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // it stays ignored under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	code := root.Run(ctx, os.Args[1:], session.Environment{Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr, Getenv: os.Getenv, Browse: demo.OpenBrowser})
	stop()
	os.Exit(code)
}

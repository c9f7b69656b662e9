// Command elect elects a leader among processes that consume no topic. Start it several times with
// different addresses: each process learns the address of the leader. If the leader stops, or a
// candidate with a higher -priority joins, leadership moves.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

func main() {
	brokers := flag.String("brokers", "localhost:9092", "bootstrap brokers: host:port,host:port")
	name := flag.String("election", "elect", "the election's name")
	address := flag.String("address", "localhost:8080", "the address that this process publishes when it is the leader")
	priority := flag.Int("priority", 0, "the candidate with the highest priority is elected")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	election, err := member.Elect(*name, member.ElectionConfig{
		Client:   []kgo.Opt{kgo.SeedBrokers(strings.Split(*brokers, ",")...)},
		Priority: int32(*priority),
		Payload:  []byte(*address),
		Logger:   slog.Default(),
		Lead: func(ctx context.Context, term member.Term) error {
			fmt.Println("leading with fencing token", term.FencingToken().Number)
			<-ctx.Done() // the leader's work goes here
			fmt.Println("no longer leading:", context.Cause(ctx))
			return nil
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	for leader := range election.Leaders(ctx) {
		if leader.Member == "" {
			fmt.Println("there is no leader")
			continue
		}
		fmt.Printf("the leader is at %s\n", leader.Payload)
	}
	// The process leaves the group only after Lead has returned.
	if err := election.Close(context.Background()); err != nil {
		log.Fatal(err)
	}
}

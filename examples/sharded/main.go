// Command sharded is a sharded HTTP service that counts the records of each key. A member keeps the counts
// of its partitions in memory (shard.go), and advertises its address in a label. Any member serves
// GET /count/KEY by forwarding the request to the key's owner (router.go).
//
// Producers must use the default partitioner of kgo or Java, and no transactions. The topic must not grow.
package main

import (
	"context"
	"flag"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/member"
)

var (
	brokers = flag.String("brokers", "localhost:9092", "bootstrap brokers: host:port,host:port")
	group   = flag.String("group", "sharded", "the consumer group")
	topic   = flag.String("topic", "orders", "the topic to consume")
	listen  = flag.String("listen", "127.0.0.1:0", "the HTTP address, which the other members must be able to reach")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	listener, err := net.Listen("tcp", *listen)
	check(err)

	// A separate client, because requests are still forwarded after the member has closed its own.
	seeds := kgo.SeedBrokers(strings.Split(*brokers, ",")...)
	client, err := kgo.NewClient(seeds)
	check(err)
	defer client.Close()
	shards := &store{admin: kadm.NewClient(client)}
	topics, err := shards.admin.ListTopics(ctx, *topic)
	check(err)
	check(topics.Error())

	http.Handle("GET /count/{key}", &router{inspector: inspect.New(client), partitions: len(topics[*topic].Partitions)})
	http.Handle("GET /shards/{partition}", shards)
	server := &http.Server{ReadHeaderTimeout: 5 * time.Second}
	go server.Serve(listener)
	defer server.Shutdown(context.Background())
	log.Print("listening at ", listener.Addr())

	m, err := member.New(member.Config{
		Group:    *group,
		Topics:   []string{*topic},
		Client:   []kgo.Opt{seeds},
		HandOver: true,
		Traits:   member.Traits{Labels: map[string]string{"address": listener.Addr().String()}},
		Logger:   slog.Default(),
	})
	check(err)
	check(m.RunPartitions(ctx, shards.open))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

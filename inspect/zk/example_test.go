package zk_test

import (
	"context"
	"fmt"
	"log"
	"net"
	"time"

	"github.com/groupkit/groupkit/inspect/zk"
)

func ExampleController() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	answer, err := zk.Controller(ctx, "zk-1:2181,zk-2:2181/kafka")
	if err != nil {
		log.Fatal(err) // ZooKeeper did not respond
	}
	if c := answer.Data; c.Node != nil {
		fmt.Println("controller", *c.Node, "held by", *c.Mode, "of the brokers", c.ZooKeeper.Brokers)
	}
}

func ExampleWatch() {
	for event, err := range zk.Watch(context.Background(), "zk-1:2181") {
		if err != nil {
			log.Fatal(err) // the initial read failed
		}
		if event.Kind == zk.ControllerChanged && event.To != nil {
			fmt.Println("broker", *event.To, "is the controller;", event.Missed, "elections were not seen")
		}
	}
}

func ExampleDialer() {
	// A tunnel, such as that of ssh -L 12181:zk-1:2181, leads to the server.
	tunnel := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, "localhost:12181")
	}
	answer, err := zk.Controller(context.Background(), "zk-1:2181", zk.Dialer(tunnel))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("brokers", answer.Data.ZooKeeper.Brokers)
}

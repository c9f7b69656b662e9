package playground

import (
	"context"
	"errors"
	"fmt"
	"net"
)

// Listen starts five brokers that other processes can reach on 127.0.0.1, with [Topic], the given
// extra topics and no group. Broker 1 listens on port, or on a free port if that is 0. The other
// brokers listen on free ports.
func Listen(port int, topics ...string) (*Engine, error) {
	e, err := Start(5)
	if err != nil {
		return nil, err
	}
	for _, topic := range topics {
		if err := e.fake.CreateTopic(topic, partitions, nil); err != nil {
			return nil, errors.Join(fmt.Errorf("cannot create topic %s: %w", topic, err), e.Close())
		}
	}
	listeners := map[int32]net.Listener{}
	for _, b := range e.cluster.Brokers {
		listener, err := net.Listen("tcp4", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			return nil, errors.Join(err, e.Close())
		}
		e.running.Go(func() { <-e.closed; listener.Close() })
		e.endpoints[b.ID] = endpoint{"127.0.0.1", int32(listener.Addr().(*net.TCPAddr).Port)}
		listeners[b.ID], port = listener, 0
	}
	for broker, listener := range listeners { // only now are the endpoints complete
		e.running.Go(func() { e.accept(broker, listener) })
	}
	return e, nil
}

func (e *Engine) accept(broker int32, listener net.Listener) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		if err := e.attach(context.Background(), &host{}, broker, client); err != nil {
			client.Close()
		}
	}
}

package emulator

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A member creates its retry topics with as many replicas as their source has.
func TestCreateTopicsAcceptsOneReplicaPerBroker(t *testing.T) {
	cluster, err := Listen(Config{Brokers: 5}, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Seeds()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	for replicas, want := range map[int16]error{-1: nil, 1: nil, 2: nil, 5: nil, 6: kerr.InvalidReplicationFactor} {
		_, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, replicas, nil, fmt.Sprint("topic", replicas))
		if !errors.Is(err, want) {
			t.Errorf("%d replicas: got %v, want %v", replicas, err, want)
		}
	}
}

package deadletters_test

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/deadletters"
)

// Find out where a record of a dead-letter topic came from, and why it failed.
func ExampleRead() {
	fetched := &kgo.Record{Topic: "orders.dead", Headers: []kgo.RecordHeader{
		{Key: "groupkit.dead-letter.topic", Value: []byte("orders")},
		{Key: "groupkit.dead-letter.partition", Value: []byte("2")},
		{Key: "groupkit.dead-letter.offset", Value: []byte("871")},
		{Key: "groupkit.dead-letter.error", Value: []byte("no such customer")},
	}}

	record := deadletters.Read(fetched)
	origin := record.Origin // headers can be missing
	if origin != nil && origin.Partition != nil && origin.Offset != nil {
		fmt.Printf("%s/%d at offset %d\n", origin.Topic, *origin.Partition, *origin.Offset)
	}
	if record.Error != nil {
		fmt.Println(*record.Error)
	}
	// Output:
	// orders/2 at offset 871
	// no such customer
}

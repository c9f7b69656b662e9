package membertest_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// Check where a handler stops in a batch, and that it marks a bad record.
func ExampleHandle() {
	handler := member.Each(func(_ context.Context, record *kgo.Record) error {
		if _, err := strconv.Atoi(string(record.Value)); err != nil {
			return member.Permanent(err)
		}
		return nil
	})

	call := membertest.Handle(context.Background(), handler, kgo.StringRecord("1"), kgo.StringRecord("two"), kgo.StringRecord("3"))
	fmt.Println("handled:", call.Handled)
	fmt.Println("permanent:", errors.Is(call.Err, member.ErrPermanent))
	// Output:
	// handled: 1
	// permanent: true
}

// A sink writes at once, whatever its MaxWait.
func ExampleHandle_sink() {
	handler := member.Sink(member.SinkConfig{MaxWait: time.Hour}, func(_ context.Context, records []*kgo.Record) error {
		fmt.Println("writing", len(records), "records")
		return nil
	})

	call := membertest.Handle(context.Background(), handler, kgo.StringRecord("1"), kgo.StringRecord("2"))
	fmt.Println("handled:", call.Handled)
	// Output:
	// writing 2 records
	// handled: 2
}

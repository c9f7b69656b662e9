package member_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A fencedRow is a partition's row in a store, and its handler.
type fencedRow struct{ token, next int64 }

func (r *fencedRow) Start(_ context.Context, fence member.FencingToken) (int64, error) {
	if fence.Number <= r.token {
		return 0, fmt.Errorf("lock the row: %w", member.StaleToken(r.token))
	}
	r.token = fence.Number
	return r.next, nil
}

func (r *fencedRow) Handle(_ context.Context, records []*kgo.Record) error {
	r.next = records[len(records)-1].Offset + 1
	return nil
}

func (r *fencedRow) Close(context.Context, error) error { return nil }

// Compare orders the tokens of successive terms. To protect a store, claim the job as FencingToken describes:
// a store that only compares tokens, as here, rejects a new leader whose token has fallen.
func ExampleFencingToken_Compare() {
	var highest member.FencingToken
	write := func(f member.FencingToken, what string) {
		if f.Compare(highest) < 0 {
			fmt.Printf("rejected %q of %s\n", what, f)
			return
		}
		highest = f
		fmt.Printf("wrote %q of %s\n", what, f)
	}
	first := member.Term{Group: "billing", Member: "a", Generation: 4}.FencingToken()
	second := member.Term{Group: "billing", Member: "b", Generation: 7}.FencingToken()
	write(first, "1")
	write(first, "2")
	write(second, "3")
	write(first, "4") // a was paused for a long time, and has not checked its context
	// Output:
	// wrote "1" of billing@4 by a
	// wrote "2" of billing@4 by a
	// wrote "3" of billing@7 by b
	// rejected "4" of billing@4 by a
}

// Start returns StaleToken if the store already holds a higher token.
func ExampleStaleToken() {
	row := &fencedRow{token: 9}
	_, err := row.Start(context.Background(), member.FencingToken{Number: 7})
	fmt.Println(err)
	// Output: lock the row: the fencing token is stale: the store holds 9
}

func TestAMemberClaimsAboveTheTokenThatStartReports(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.ProduceRecords(&kgo.Record{Topic: "t"})
		ahead := time.Now().AddDate(10, 0, 0).UnixMicro()
		row := &fencedRow{token: ahead}
		m := kafka.StartPartitions(member.Config{Group: "g", Topics: []string{"t"}}, func(context.Context, member.Partition) (member.PartitionHandler, error) { return row, nil })
		time.Sleep(10 * time.Second)
		if err := m.Stop(); err != nil || row.token != ahead+1 || row.next != 1 {
			t.Errorf("got %v and the row %+v, want nil, the token %d and the offset 1", err, *row, ahead+1)
		}
	})
}

package deadletters_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// fill writes eight records to "dead". Six are an hour old, differ only in IDs,
// and alternate between the two partitions. Then partition 1 gets a Spring
// record and one without headers.
func fill(t *testing.T, fake *kafkatest.Cluster) *kgo.Client {
	t.Helper()
	client := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var records []*kgo.Record
	for i := range 6 {
		r := letterWith(newDeadLetter...)
		r.Headers[4].Value = fmt.Appendf(nil, "status 503 for order %d of 550e8400-e29b-41d4-a716-44665544000%d", 12345+i, i)
		r.Partition, r.Timestamp = int32(i%2), time.Now().Add(-time.Hour)
		records = append(records, r)
	}
	records = append(records, letterWith(springDeadLetter...), letterWith())
	records[6].Partition, records[7].Partition = 1, 1
	records[6].Timestamp, records[7].Timestamp = time.Now(), time.Now()
	for _, r := range records {
		r.Topic = "dead"
	}
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return client
}

func newDead(t *testing.T) (*kafkatest.Cluster, *kgo.Client) {
	t.Helper()
	fake := kafkatest.NewCluster(t, kfake.SeedTopics(2, "dead"))
	return fake, fill(t, fake)
}

func text(s *string) string {
	if s == nil {
		return "-"
	}
	return *s
}

func TestCount(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client := newDead(t)
		read, all := int64(0), int64(0)
		answer, err := deadletters.In(client, "dead", deadletters.OnProgress(func(r, a int64) { read, all = r, a })).Count(t.Context(), deadletters.Filter{})
		if err != nil || len(answer.Errors) > 0 || len(answer.Warnings) != 1 || answer.Warnings[0].Code != deadletters.CodeOriginUnknown {
			t.Fatalf("got %v, %+v, want only the warning ORIGIN_UNKNOWN", err, answer)
		}
		var kinds []string
		for _, k := range answer.Data.Kinds {
			kinds = append(kinds, fmt.Sprintf("%d %s %s %d:%d %s", k.Letters, text(k.Topic), text(k.Group), k.Example.Partition, *k.Example.Offset, text(k.Error)))
		}
		if want := []string{
			"6 orders billing 1:2 status 503 for order # of #",
			"1 orders billing 1:3 java.lang.IllegalStateException: no such customer",
		}; answer.Data.Letters != 7 || answer.Data.Ordinary != 1 || !slices.Equal(kinds, want) {
			t.Errorf("got %d dead-letter and %d ordinary records in kinds %q, want 7 and 1 in %q", answer.Data.Letters, answer.Data.Ordinary, kinds, want)
		}
		if read != 8 || all != 8 {
			t.Errorf("got final progress %d of %d, want 8 of 8", read, all)
		}
	})
}

func TestFilters(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client := newDead(t)
		number := func(n int64) *int64 { return &n }
		three, four := int32(3), int32(4)
		for name, test := range map[string]struct {
			filter deadletters.Filter
			want   string
		}{
			"none":                   {deadletters.Filter{}, "0:0 0:1 0:2 1:0 1:1 1:2 1:3 1:4"},
			"an error":               {deadletters.Filter{Error: "No Such"}, "1:3"},
			"the text of a kind":     {deadletters.Filter{Error: "order # of #"}, "0:0 0:1 0:2 1:0 1:1 1:2"},
			"a wrapping exception":   {deadletters.Filter{Error: "Listener failed; no such"}, "1:3"},
			"invalid UTF-8":          {deadletters.Filter{Error: "gr\xf6\xdfe"}, ""},
			"an id":                  {deadletters.Filter{Error: "order 12347"}, "0:1"},
			"a group":                {deadletters.Filter{Group: "billing"}, "0:0 0:1 0:2 1:0 1:1 1:2 1:3"},
			"another group":          {deadletters.Filter{Group: "bill"}, ""},
			"a topic":                {deadletters.Filter{Topic: "orders", Partition: &three, Offset: number(1500)}, "0:0 0:1 0:2 1:0 1:1 1:2 1:3"},
			"another partition":      {deadletters.Filter{Topic: "orders", Partition: &four}, ""},
			"since":                  {deadletters.Filter{Since: time.Now().Add(-time.Minute)}, "1:3 1:4"},
			"until":                  {deadletters.Filter{Until: time.Now().Add(-time.Minute)}, "0:0 0:1 0:2 1:0 1:1 1:2"},
			"a partition":            {deadletters.Filter{At: []deadletters.Place{{Partition: 0}}}, "0:0 0:1 0:2"},
			"positions":              {deadletters.Filter{At: []deadletters.Place{{Partition: 1, Offset: number(4)}, {Partition: 1, Offset: number(1)}}}, "1:1 1:4"},
			"positions out of range": {deadletters.Filter{At: []deadletters.Place{{Partition: 1, Offset: number(99)}, {Partition: 9}}}, ""},
			"replayed records":       {deadletters.Filter{MinReplays: 1}, ""},
			"a partition and a time": {deadletters.Filter{At: []deadletters.Place{{Partition: 0}}, Since: time.Now().Add(-time.Minute)}, ""},
		} {
			answer, err := deadletters.In(client, "dead").Find(t.Context(), test.filter, 100)
			if err != nil || len(answer.Errors) > 0 || answer.Data.More {
				t.Errorf("%s: got %v, %+v, want a complete result", name, err, answer)
				continue
			}
			var found []string
			for _, record := range answer.Data.Letters {
				found = append(found, fmt.Sprintf("%d:%d", record.Partition, record.Offset))
			}
			if got := strings.Join(found, " "); got != test.want {
				t.Errorf("%s: got %q, want %q", name, got, test.want)
			}
		}
		answer, err := deadletters.In(client, "dead").Find(t.Context(), deadletters.Filter{}, 2)
		if err != nil || len(answer.Data.Letters) != 2 || !answer.Data.More {
			t.Errorf("limit 2: got %v, %+v, want 2 records and More", err, answer)
		}
	})
}

// After a timeout, the answer has the partial counts and says that they are
// incomplete.
func TestCountTimeout(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client := newDead(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		answer, err := deadletters.In(client, "dead", deadletters.OnProgress(func(int64, int64) { fake.Hang() })).Count(ctx, deadletters.Filter{})
		fake.Recover()
		if err != nil || answer.Data.Letters != 3 || len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeLogTruncated || !strings.Contains(answer.Errors[0].Message, "3 of 8 offsets") {
			t.Errorf("got %v, %+v, %+v, want 3 records and LOG_TRUNCATED", err, answer.Data, answer.Errors)
		}
	})
}

func TestCountWithoutATopic(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client := newDead(t)
		answer, err := deadletters.In(client, "nothing").Count(t.Context(), deadletters.Filter{})
		if err != nil || answer.Data != nil || len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeTopicNotFound {
			t.Errorf("missing topic: got %v, %+v, want TOPIC_NOT_FOUND", err, answer)
		}
		if _, err = deadletters.In(client, "no topic").Count(t.Context(), deadletters.Filter{}); err == nil {
			t.Error("invalid topic name: got nil, want an error")
		}
	})
}

func TestAnOpenTransactionIsReported(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client := newDead(t)
		open := fake.NewClient(t, kgo.TransactionalID("open"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err := open.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		for _, producer := range []*kgo.Client{open, client, client} {
			if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "dead", Partition: 1, Headers: letterWith(newDeadLetter...).Headers}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		dead := deadletters.In(client, "dead")
		answer, _ := dead.Count(t.Context(), deadletters.Filter{Group: "billing"})
		if answer.Data.Letters != 7 || answer.Data.Hidden != 3 || len(answer.Warnings) != 1 || !strings.Contains(answer.Warnings[0].Message, `up to 3 records of "dead", from 1:5 on`) {
			t.Errorf("got %+v, %v, want 7 records, and a warning about 3 from 1:5", answer.Data, answer.Warnings)
		}
		if plan, _ := dead.PlanReplay(t.Context(), deadletters.Request{}); !slices.Contains(codes(plan.Warnings), "OPEN_TRANSACTION") {
			t.Errorf("replay: got warnings %v, want OPEN_TRANSACTION", plan.Warnings)
		}
		if answer, _ = dead.Count(t.Context(), deadletters.Filter{At: []deadletters.Place{{Partition: 0}}}); len(answer.Warnings) > 0 {
			t.Errorf("another partition: got warnings %v, want none", answer.Warnings)
		}
		if err := open.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
			t.Fatal(err)
		}
		if answer, _ = dead.Count(t.Context(), deadletters.Filter{Group: "billing"}); answer.Data.Letters != 9 || len(answer.Warnings) > 0 {
			t.Errorf("after the abort: got %+v, %v, want 9 records without warnings", answer.Data, answer.Warnings)
		}
	})
}

// All batches fit in one fetch. Every other one is aborted, so reading must also resume correctly
// between the transactions of one producer. It uses gzip, because the finalizer of a zstd decoder
// crashes in virtual time.
func TestCompressedRecordsAreReadInBoundedPieces(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := kafkatest.NewCluster(t, kfake.SeedTopics(1, "dead"))
		client := fake.NewClient(t, kgo.TransactionalID("writer"), kgo.ProducerBatchCompression(kgo.GzipCompression()), kgo.ProducerBatchMaxBytes(4<<20))
		const batches = 12
		for i := range batches {
			err := errors.Join(client.BeginTransaction(),
				client.ProduceSync(t.Context(), &kgo.Record{Topic: "dead", Value: make([]byte, 3<<20), Headers: letterWith(newDeadLetter...).Headers}).FirstErr(),
				client.EndTransaction(t.Context(), i%2 == 1))
			if err != nil {
				t.Fatal(err)
			}
		}
		before := int64(0)
		answer, err := deadletters.In(client, "dead", deadletters.OnProgress(func(read, _ int64) {
			if read-before > 9 {
				t.Errorf("got %d offsets at once, want at most three batches of 3 MiB, an aborted one that kgo skips, and the markers around them", read-before)
			}
			before = read
		})).Count(t.Context(), deadletters.Filter{})
		if err != nil || len(answer.Errors) > 0 || answer.Data.Letters != batches/2 {
			t.Errorf("got %v, %v, %+v, want %d committed records", err, answer.Errors, answer.Data, batches/2)
		}
	})
}

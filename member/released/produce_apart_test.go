package released

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
)

const fanOutRecords = 50

// fanOut turns one input into outputs that fit their topic only in separate producer batches.
func (w *world) fanOut() {
	w.produce(1)
	w.startWith(member.Config{OnFailure: member.DeadLetterPermanent}, func(m *member.Member) member.Handler {
		return member.Each(func(ctx context.Context, _ *kgo.Record) error {
			var outputs []*kgo.Record
			for i := range fanOutRecords {
				key := make([]byte, maxOutput/5)
				rand.Read(key)
				outputs = append(outputs, &kgo.Record{Topic: "out", Key: key, Value: fmt.Append(nil, i)})
			}
			return m.Produce(ctx, outputs...)
		})
	}).WaitCommitted()
}

func TestProduceKeepsTheOrderOfOutputThatIsWrittenApart(t *testing.T) {
	run(t, 1, func(w *world) {
		w.fanOut()
		got := ids(w.kafka.Records("out"))
		if len(got) < fanOutRecords || !slices.IsSorted(got[len(got)-fanOutRecords:]) {
			w.Errorf("got the output %v, want it to end with all %d in order", got, fanOutRecords)
		}
	})
}

func TestProduceRetriesOutputThatIsDeniedWhileItIsWrittenApart(t *testing.T) {
	run(t, 1, func(w *world) {
		var requests counter
		w.kafka.Fake().ControlKey(int16(kmsg.Produce), func(request kmsg.Request) (kmsg.Response, error, bool) {
			if requests.add() != 6 {
				return nil, nil, false
			}
			topic := request.(*kmsg.ProduceRequest).Topics[0]
			denied := []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.TopicAuthorizationFailed.Code}}
			response := request.ResponseKind().(*kmsg.ProduceResponse)
			response.Topics = []kmsg.ProduceResponseTopic{{Topic: topic.Topic, TopicID: topic.TopicID, Partitions: denied}}
			return response, nil, true
		})
		w.fanOut()
		w.want(outcome{committed: 1, forwarded: fanOutRecords, maxRepeats: fanOutRecords})
	})
}

package transact_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestHangingTransactionIsNamed(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		var aborted atomic.Bool
		p.Fake().ControlKey(kmsg.OffsetFetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			p.Fake().KeepControl()
			group := req.(*kmsg.OffsetFetchRequest).Groups[0]
			if group.Group != "g.transact" || aborted.Load() {
				return nil, nil, false
			}
			resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
			resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: group.Group, Topics: []kmsg.OffsetFetchResponseGroupTopic{{
				Topic: "in", TopicID: group.Topics[0].TopicID,
				Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: -1, ErrorCode: kerr.UnstableOffsetCommit.Code}},
			}}}}
			return resp, nil, true
		})
		p.send(3)
		m := p.start(config(), forward)
		time.Sleep(2 * time.Minute)
		got := fmt.Sprint(m.Health().Err)
		for _, want := range []string{"UNSTABLE_OFFSET_COMMIT", "kafka-transactions.sh find-hanging"} {
			if !strings.Contains(got, want) {
				t.Errorf("got the error %q, want %q in it", got, want)
			}
		}
		aborted.Store(true)
		time.Sleep(time.Minute)
		p.expect()
	})
}

package leaders

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// metadata returns a response that lists a number of brokers, and the partitions of one topic.
func metadata(brokers int, id byte, epochs ...int32) *kmsg.MetadataResponse {
	topic := kmsg.MetadataResponseTopic{Topic: new("t"), TopicID: [16]byte{id}}
	for number, epoch := range slices.Backward(epochs) {
		topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(number), LeaderEpoch: epoch})
	}
	resp := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{topic}}
	for id := range int32(brokers) {
		resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: id})
	}
	return resp
}

func TestSurveySelectsTheNewestResponse(t *testing.T) {
	for name, c := range map[string]struct {
		older, newer *kmsg.MetadataResponse
		disputed     string
	}{
		"a higher epoch":         {metadata(2, 1, 4, 4), metadata(3, 1, 4, 5), "t"},
		"a new partition":        {metadata(3, 1, 4), metadata(3, 1, 4, 0), ""},
		"a new topic":            {metadata(3, 0), metadata(3, 1, 0), ""},
		"a fenced follower":      {metadata(3, 1, 4), metadata(2, 1, 4), ""},
		"a recreated topic":      {metadata(3, 1, 9), metadata(2, 2, 0), ""},
		"a smaller new topic":    {metadata(3, 1, 9, 9), metadata(2, 2, 0), ""},
		"an unknown epoch later": {metadata(3, 1, 4), metadata(2, 1, -1), ""},
	} {
		for _, pair := range [][2]*kmsg.MetadataResponse{{c.older, c.newer}, {c.newer, c.older}} {
			survey := Ask(metadata(3, 0).Brokers, Witnesses, func(kmsg.MetadataResponseBroker) (*kmsg.MetadataResponse, error) { return pair[1], nil })
			got := survey.Newest(t.Context(), pair[0], time.Hour)
			if got.Newest != c.newer || got.Disputed != c.disputed {
				t.Errorf("%s: got %+v with a dispute over %q, want %+v and %q", name, got.Newest, got.Disputed, c.newer, c.disputed)
			}
		}
	}
}

func TestSurveyReplacesBrokersThatFailOrHang(t *testing.T) {
	const wait = time.Second
	for name, c := range map[string]struct {
		brokers   string // r responds, f fails, h hangs, and R responds from another rack
		asked     []int32
		responses int
		took      time.Duration
	}{
		"one broker":    {"r", []int32{0}, 1, 0},
		"no broker":     {"", nil, 0, 0},
		"healthy":       {"rrrr", []int32{0, 1}, 2, 0},
		"two racks":     {"rrrR", []int32{0, 3}, 2, 0},
		"one fails":     {"frrr", []int32{0, 1, 2}, 2, 0},
		"one hangs":     {"hrrr", []int32{0, 1, 2}, 2, wait / 4},
		"no substitute": {"hr", []int32{0, 1}, 1, wait},
		"all fail":      {"fff", []int32{0, 1, 2}, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			resp := metadata(len(c.brokers), 1, 0)
			for i := range resp.Brokers {
				resp.Brokers[i].Rack = new("a")
				if c.brokers[i] == 'R' {
					resp.Brokers[i].Rack = new("b")
				}
			}
			var mu sync.Mutex
			var asked []int32
			began := time.Now()
			got := Ask(resp.Brokers, Witnesses, func(b kmsg.MetadataResponseBroker) (*kmsg.MetadataResponse, error) {
				mu.Lock()
				asked = append(asked, b.NodeID)
				mu.Unlock()
				switch c.brokers[b.NodeID] {
				case 'h':
					<-t.Context().Done()
				case 'f':
					return nil, errors.New("refused")
				}
				return resp, nil
			}).Newest(t.Context(), resp, wait)

			mu.Lock()
			defer mu.Unlock()
			slices.Sort(asked)
			if took := time.Since(began); !slices.Equal(asked, c.asked) || got.Responses != c.responses || took != c.took {
				t.Errorf("%s: got %d responses from %v in %s, want %d from %v in %s", name, got.Responses, asked, took, c.responses, c.asked, c.took)
			}
		})
	}
}

package harness

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
)

// GroupNames returns at least 1,000 names that cover the edge cases of the hash.
func GroupNames() []string {
	random := rand.New(rand.NewPCG(1, 2))
	from := func(alphabet string, length int) string {
		runes := []rune(alphabet)
		var b strings.Builder
		for range length {
			b.WriteRune(runes[random.IntN(len(runes))])
		}
		return b.String()
	}
	const ascii = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	// These hash to MinInt32, which has no absolute value.
	names := []string{"polygenelubricants", "GydZG_", "DESIGNING WORKHOUSES"}
	// Very short names, and characters that are easily lost.
	names = append(names, " ", "  ", ".", "-", "--help", "a", "0", "\t", "\n", "\\", "/", "\"", "a b", "\u200b", "\ufeff", "\uffff", "e\u0301", "é")
	for i := range 250 {
		names = append(names,
			from(ascii, 1+i%40),
			from("日本語消费者组분산처리かなカナ漢字", 1+i%30),
			from("😀🦜🎉👩‍👩‍👧‍👦𝔾𝕣𝕠𝕦𝕡🏴", 1+i%20),
			from(ascii+"éßø日😀", 249))
	}
	for i := 0; len(names) < 1400; i++ {
		if name := fmt.Sprintf("orders-%d", i); inspect.Hash(name) < 0 {
			names = append(names, name)
		}
	}
	return names
}

// DeleteOffsetsTopic resets a cluster to the state before its first group.
func DeleteOffsetsTopic(t *testing.T, c *cluster.Cluster) {
	client := NewClient(t, c)
	if _, err := kadm.NewClient(client).DeleteTopic(t.Context(), "__consumer_offsets"); err != nil {
		t.Fatal(err)
	}
	// Check every broker. One with stale metadata would allow a FindCoordinator request, which
	// recreates the topic.
	Eventually(t, "the offsets topic is gone", func() (bool, string) {
		for _, id := range c.NodeIDs() {
			req := kmsg.NewPtrMetadataRequest()
			topic := kmsg.NewMetadataRequestTopic()
			topic.Topic = kmsg.StringPtr("__consumer_offsets")
			req.Topics = append(req.Topics, topic)
			resp, err := client.Broker(int(id)).RetriableRequest(t.Context(), req)
			if err != nil {
				return false, err.Error()
			}
			if code := resp.(*kmsg.MetadataResponse).Topics[0].ErrorCode; code != kerr.UnknownTopicOrPartition.Code {
				return false, fmt.Sprintf("broker %d: %v", id, kerr.ErrorForCode(code))
			}
			// Coordinators unload their groups slightly later.
			resp, err = client.Broker(int(id)).RetriableRequest(t.Context(), kmsg.NewPtrListGroupsRequest())
			if err != nil {
				return false, err.Error()
			}
			if listed := resp.(*kmsg.ListGroupsResponse); listed.ErrorCode != 0 || len(listed.Groups) > 0 {
				return false, fmt.Sprintf("broker %d lists %d groups, %v", id, len(listed.Groups), kerr.ErrorForCode(listed.ErrorCode))
			}
		}
		return true, ""
	})
}

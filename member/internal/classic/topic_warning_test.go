package classic

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/scripted"
)

func TestMissingTopicsAreReportedOnceIfLeadCannotStart(t *testing.T) {
	matchPatterns := func(p *process) { p.options = append(p.options, kgo.ConsumeRegex()) }
	for name, c := range map[string]struct {
		prepare func(*process)
		want    int
	}{
		"no topic exists":  {func(*process) {}, 1},
		"no topic matches": {matchPatterns, 1},
		"one topic exists": {func(p *process) { p.options = []kgo.Opt{kgo.ConsumeTopics("missing", "t")} }, 0},
		"no Lead":          {func(p *process) { p.config.Lead = nil }, 0},
		"a Member":         {func(p *process) { p.addOwner() }, 0},
		"no metadata":      {func(p *process) { p.Reply(kmsg.Metadata, lost) }, 0},
		"no metadata to match": {func(p *process) {
			matchPatterns(p)
			p.Reply(kmsg.Metadata, lost)
		}, 0},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			scripted.Edit(p.Coordinator, func(_ *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
				for i, topic := range resp.Topics {
					if *topic.Topic == "missing" {
						resp.Topics[i] = kmsg.MetadataResponseTopic{Topic: topic.Topic, ErrorCode: kerr.UnknownTopicOrPartition.Code}
					}
				}
			})
			p.options = []kgo.Opt{kgo.ConsumeTopics("missing")}
			c.prepare(p)
			p.create()
			p.attach()
			p.attach()
			pass(time.Minute)
			p.wantWarnings("Lead cannot start", c.want)
		})
	}
}

package features

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

func TestAdviceCuresAnUnwritableDeadLetterRecord(t *testing.T) {
	t.Parallel()
	for _, config := range []struct{ name, wrong, right string }{
		{"cleanup.policy", "compact", "delete"},
		{"max.message.bytes", "1000", "100000"},
	} {
		t.Run(config.name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Shared(t)
			source, group := harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
			dead := harness.NewTopicWith(t, c, 1, map[string]string{config.name: config.wrong})
			record := &kgo.Record{Topic: source, Value: make([]byte, 5000)}
			_, _ = rand.NewChaCha8([32]byte{}).Read(record.Value)
			client := harness.NewClient(t, c)
			if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
				t.Fatal(err)
			}
			m := harness.StartHandler(t, c, group, source, "member", func(cfg *member.Config) {
				cfg.DeadLetterTopic = dead
				cfg.OnFailure = member.DeadLetterPermanent
			}, func(context.Context, *kgo.Record) error { return member.Permanent(errors.New("invalid")) })

			harness.Eventually(t, "Health names the config", func() (bool, string) {
				health := m.Health()
				text := health.String()
				return len(health.Stalled) > 0 && strings.Contains(text, config.name), text
			})
			_, err := kadm.NewClient(client).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: config.name, Value: &config.right}}, dead)
			if err != nil {
				t.Fatal(err)
			}
			harness.Eventually(t, "the record is dead-lettered", func() (bool, string) {
				health := m.Health() // which is starting, because the handler has finished no record
				isCured := len(health.Stalled) == 0 && !strings.Contains(health.String(), config.name)
				return harness.CommittedSum(t, c, group) == 1 && isCured, health.String()
			})
		})
	}
}

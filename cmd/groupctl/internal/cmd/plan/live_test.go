package plan

import (
	"testing"

	"github.com/groupkit/groupkit/assign"
)

func TestRetryTopicsOfTheGroupGetTheirSource(t *testing.T) {
	for name, want := range map[string]string{"orders": "", "orders-billing-retry-10000": "orders", "orders-retry-0": "orders", "orders-audit-retry-10000": ""} {
		topics := []assign.Topic{{Name: name}, {Name: "orders"}}
		markRetryTopics(topics, "billing")
		if got := topics[0].Source; got != want {
			t.Errorf("got the source %q for %s, want %q", got, name, want)
		}
	}
}

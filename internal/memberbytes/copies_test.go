package memberbytes

import "testing"

func TestRetrySourceNeedsADefaultNameAndAConsumedSource(t *testing.T) {
	for topic, want := range map[string]struct {
		source             string
		isOwn, isAuxiliary bool
	}{
		"orders":                       {},
		"orders-2":                     {},
		"orders-billing-retry-10000":   {"orders", true, true},
		"orders-billing-retry-10000-1": {"orders", true, true},
		"orders-billing-retry":         {"orders", true, true},
		"orders-retry":                 {"orders", false, true},
		"orders-retry-0":               {"orders", false, true},
		"eu-billing-retry-500":         {"eu-billing", false, true},
		"orders-audit-retry-10000":     {},
		"failed-billing-retry":         {},
		"billing.replay":               {isAuxiliary: true},
		"audit.replay":                 {},
	} {
		consumed := []string{"orders", "eu-billing", topic}
		source, isOwn := RetrySource(topic, "billing", consumed)
		isAuxiliary := IsNamedAsAuxiliary(topic, "billing", consumed)
		if source != want.source || isOwn != want.isOwn || isAuxiliary != want.isAuxiliary {
			t.Errorf("%s: got %q, %t and %t, want %+v", topic, source, isOwn, isAuxiliary, want)
		}
		if IsNamedAsAuxiliary(topic, "billing", []string{topic}) {
			t.Errorf("got %s as auxiliary in a group without another topic, want it as a source", topic)
		}
	}
}

package membertest_test

import (
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/leadtest"
	"github.com/groupkit/groupkit/member/membertest"
)

// TestLeadContractOnRealKafka runs the same tests.
func TestLeadContract(t *testing.T) {
	for name, test := range leadtest.Contract {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 4)
				test(leadtest.NewGroup(t, kafka.Client(), "g", "t"))
			})
		})
	}
}

package retry

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestAdviceForAWriteFitsItsCause(t *testing.T) {
	for err, want := range map[*kerr.Error]string{
		kerr.MessageTooLarge:            "max.message.bytes",
		kerr.RecordListTooLarge:         "segment.bytes",
		kerr.InvalidRecord:              "cleanup.policy",
		kerr.InvalidTimestamp:           "message.timestamp",
		kerr.InvalidTopicException:      "another name",
		kerr.ClusterAuthorizationFailed: "IDEMPOTENT_WRITE",
		kerr.SaslAuthenticationFailed:   "credentials",
		kerr.NotEnoughReplicas:          "in-sync replicas",
	} {
		if got := Advice(err); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want it to name %q", err.Message, got, want)
		}
	}
}

func TestAdviceForANewTopicFitsItsCause(t *testing.T) {
	for err, want := range map[*kerr.Error]string{
		kerr.TopicAuthorizationFailed:   "CREATE",
		kerr.ClusterAuthorizationFailed: "CREATE",
		kerr.InvalidReplicationFactor:   "fewer replicas",
		kerr.InvalidTopicException:      "RetrySuffix",
		kerr.PolicyViolation:            "partitions and replicas",
		kerr.ThrottlingQuotaExceeded:    "the brokers' error",
	} {
		if got := createAdvice("t", err); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want it to name %q", err.Message, got, want)
		}
	}
}

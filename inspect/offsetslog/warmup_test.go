package offsetslog

import (
	"encoding/json"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// warmUpsOf returns the warm-ups of a member with the given notes, as JSON.
func warmUpsOf(t *testing.T, joined, assigned string) string {
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"t"}, UserData: []byte("\xff\xff\xff\xffgk\x01" + joined)}
	assignment := kmsg.ConsumerMemberAssignment{UserData: []byte("gk\x01" + assigned)}
	m, err := ReadMember(ProtocolConsumer, "balanced", subscription.AppendTo(nil), assignment.AppendTo(nil))
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := json.Marshal(m.WarmUps)
	if err != nil {
		t.Fatal(err)
	}
	return string(encoded)
}

const reportedWarmUp = `{"warms":true,"warming":[{"partitions":{"t":[1,2]},"since":1000,"ready":true}]}`

func TestReadMemberDecodesWarmUps(t *testing.T) {
	const unreported = `{"partitions":[{"topic":"t","partitions":[3]}],"since":null,"ready":false}`
	for name, c := range map[string]struct{ joined, assigned, want string }{
		"new":      {`{"warms":true}`, `{"warmUp":[{"t":[3]}]}`, "[" + unreported + "]"},
		"canceled": {reportedWarmUp, `{"leader":"a"}`, "null"},
		"one new, one reported and one canceled": {reportedWarmUp, `{"warmUp":[{"t":[3,1]}]}`,
			"[" + unreported + `,{"partitions":[{"topic":"t","partitions":[1]}],"since":"1970-01-01T00:00:01Z","ready":true}]`},
		"failing": {`{"warms":true,"warmUpMs":60000,"warming":[{"partitions":{"t":[3]},"since":1000,"failing":true}]}`, `{"warmUp":[{"t":[3]}]}`,
			`[{"partitions":[{"topic":"t","partitions":[3]}],"since":"1970-01-01T00:00:01Z","ready":false,"failing":true,"timeoutMs":60000}]`},
		"invalid time": {`{"warms":true,"warming":[{"partitions":{"t":[3]},"since":9000000000000000000}]}`, `{"warmUp":[{"t":[3]}]}`, "[" + unreported + "]"},
	} {
		if got := warmUpsOf(t, c.joined, c.assigned); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// No note makes a member unreadable or its description impossible to encode.
func FuzzWarmUps(f *testing.F) {
	f.Add(reportedWarmUp, `{"warmUp":[{"t":[3,1]},null,{"":[-1]}]}`)
	f.Fuzz(func(t *testing.T, joined, assigned string) { warmUpsOf(t, joined, assigned) })
}

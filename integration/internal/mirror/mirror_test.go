package mirror

import "testing"

func TestPrefixIsAppliedOnce(t *testing.T) {
	for _, test := range []struct {
		prefix    Prefix
		ref, want string
	}{
		{"", "apache/kafka:1", "apache/kafka:1"},
		{"mirror.example/hub/", "apache/kafka:1", "mirror.example/hub/apache/kafka:1"},
		{"localhost:5000", "kafka:1.0", "localhost:5000/kafka:1.0"},
		{"team/", "apache/kafka:1", "team/apache/kafka:1"},
		{"mirror.example", "other.example/kafka:1", "other.example/kafka:1"},
	} {
		got := test.prefix.Apply(test.ref)
		run := test.prefix.Apply(test.prefix.ForRun(got))
		if got != test.want || run != test.want {
			t.Errorf("%q and %q: got %q to pull and %q to run, want %q", test.prefix, test.ref, got, run, test.want)
		}
	}
}

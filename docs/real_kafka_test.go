package docs

import (
	"os"
	"strings"
	"testing"
)

// The sample on this page needs the integration module, which compiles and runs it.
const realKafkaPage = "docs/library/real-kafka.md"

func TestRealKafkaPageShowsItsTest(t *testing.T) {
	source, err := os.ReadFile("../integration/cluster/failover_test.go")
	if err != nil {
		t.Fatal(err)
	}
	unindented := strings.ReplaceAll(string(source), "\n\t", "\n")
	_, body, _ := strings.Cut(unindented, "cluster.Full(t)\n")
	want := strings.TrimSuffix(body, "}\n")

	snippets := goFence.FindAllStringSubmatch(pages(t)[realKafkaPage], -1)
	if len(snippets) != 1 {
		t.Fatalf("%s has %d Go snippets, want 1", realKafkaPage, len(snippets))
	}
	if got := snippets[0][1]; got != want {
		t.Errorf("the sample in %s is\n%s\nwant the body of the test:\n%s", realKafkaPage, got, want)
	}
}

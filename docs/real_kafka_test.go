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

	snippets := goFence.FindAllStringSubmatch(pages(t)[realKafkaPage], -1)
	if len(snippets) != 1 {
		t.Fatalf("%s has %d Go snippets, want 1", realKafkaPage, len(snippets))
	}
	for excerpt := range strings.SplitSeq(snippets[0][1], "…\n") {
		if !strings.Contains(unindented, excerpt) {
			t.Errorf("the sample in %s has\n%s\nwant only lines of the test", realKafkaPage, excerpt)
		}
	}
}

package webpage_test

import (
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/explain/webpage"
)

// Render the diagnosis of a member's log.
func ExampleWrite() {
	const logged = `{"time": "2026-01-02T15:04:05Z", "clientId": "billing-7", "kind": "lost", "error": "INCONSISTENT_GROUP_PROTOCOL"}`
	events, err := explain.ReadMemberEvents(strings.NewReader(logged), "billing", time.Time{})
	if err != nil {
		log.Fatal(err)
	}

	diagnosis := explain.Diagnose("billing", events.Said, explain.Limits{})
	var page strings.Builder
	if err := webpage.Write(&page, webpage.Content{Diagnosis: diagnosis}); err != nil {
		log.Fatal(err)
	}
	fmt.Println("the page names the client:", strings.Contains(page.String(), "billing-7"))
	// Output: the page names the client: true
}

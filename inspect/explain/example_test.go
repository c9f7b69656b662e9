package explain_test

import (
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
)

// Diagnose a group from a member's log, without a cluster.
func ExampleDiagnose() {
	const logged = `{"time": "2026-01-02T15:04:05Z", "clientId": "billing-7", "kind": "lost", "error": "INCONSISTENT_GROUP_PROTOCOL"}`
	events, err := explain.ReadMemberEvents(strings.NewReader(logged), "billing", time.Time{})
	if err != nil {
		log.Fatal(err)
	}

	diagnosis := explain.Diagnose("billing", events.Said, explain.Limits{})
	fmt.Println(diagnosis.Verdicts[0].Cause)
	// Output: protocol-mismatch
}

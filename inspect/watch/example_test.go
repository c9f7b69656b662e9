package watch_test

import (
	"fmt"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// Detect a controller election from two polls. The epochs reveal an election between them.
func ExampleDiffer_Controller() {
	differ := watch.NewDiffer(watch.Config{})
	poll := func(node, epoch int32) []watch.Event {
		return differ.Controller(watch.ControllerLook{At: time.Now(), Controller: watch.Controller{Node: &node, Epoch: epoch}})
	}

	poll(1, 4) // returns a snapshot
	for _, event := range poll(3, 6) {
		change := event.Controller
		fmt.Printf("%s: %d → %d, %d unseen\n", event.Kind, *change.From, *change.To, change.Unseen)
	}
	// Output: controller: 1 → 3, 1 unseen
}

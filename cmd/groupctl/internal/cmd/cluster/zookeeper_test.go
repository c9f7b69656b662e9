package cluster

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect/zk"
)

func TestZooKeeperEventLine(t *testing.T) {
	n := func(n int32) *int32 { return &n }
	event := zk.Event{Kind: zk.ControllerChanged, At: time.Date(2026, 1, 2, 17, 4, 5, 123e6, time.FixedZone("", 2*3600)), From: n(1), To: n(3), Missed: 1}
	event.Controller.Epoch, event.Controller.Mode = n(7), new("zookeeper")
	if got, want := eventLine(event), "15:04:05.123Z  controller 1 → 3, epoch 7, held by zookeeper; missed 1 election in between"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	var out strings.Builder
	if err := output.WriteEvent(&out, "groupctl/v1/cluster-controller-watch", event); err != nil {
		t.Fatal(err)
	}
	var object map[string]any
	if err := json.Unmarshal([]byte(out.String()), &object); err != nil || object["schema"] != "groupctl/v1/cluster-controller-watch" || object["kind"] != "controllerChanged" || object["to"] != 3.0 {
		t.Errorf("got error %v and %s, want a controllerChanged event to broker 3 with its schema", err, out.String())
	}
}

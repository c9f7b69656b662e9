package metrics

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/capture"
)

func TestLogReportsNoRecoveryWhileGroupsAreMissing(t *testing.T) {
	var log capture.Log
	e := &Exporter{options: Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}}
	e.logPoll([]inspect.Problem{{Code: inspect.CodeUnreachable, Target: "broker 3"}}, nil)
	e.logPoll(nil, []string{"lost"})
	if strings.Contains(log.String(), "recovered") {
		t.Errorf("got %q, want no recovery yet", &log)
	}
	e.logPoll(nil, nil)
	if !strings.Contains(log.String(), "recovered") {
		t.Errorf("got %q, want the recovery", &log)
	}
}

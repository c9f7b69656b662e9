package kgox

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestKgoPassesTheRuntimeChecks(t *testing.T) {
	if err := Check(); err != nil || !canTakeHooks() {
		t.Errorf("got %v, and hooks can be taken: %t; want nil and true", err, canTakeHooks())
	}
}

func TestCheckNamesBothVersions(t *testing.T) {
	changed := errors.New("something has changed")
	err := runChecks("v1.99.0", checkNames, func() error { return changed })
	if !errors.Is(err, changed) || !strings.Contains(err.Error(), "v1.99.0") || !strings.Contains(err.Error(), testedVersion) {
		t.Errorf("got %v, want the cause and both versions", err)
	}
}

// go.sum rather than go.mod, because the nightly workflow upgrades franz-go and keeps the old sums.
func TestCheckAdvisesThePinnedVersion(t *testing.T) {
	sums, err := os.ReadFile("../../go.sum")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(sums), module+" "+testedVersion+" ") {
		t.Errorf("got testedVersion %s, want the version in go.mod", testedVersion)
	}
}

func TestValueAcceptsARenamedTypeButNoOtherKind(t *testing.T) {
	type hooks []kgo.Hook
	if got := as[[]kgo.Hook](hooks{1}); len(got) != 1 {
		t.Errorf("got %v from a named slice, want its hook", got)
	}
	for _, value := range []any{nil, int32(500), "1s"} {
		if got := as[time.Duration](value); got != 0 {
			t.Errorf("got %s from %#v, want 0", got, value)
		}
	}
}

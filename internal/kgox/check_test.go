package kgox

import (
	"errors"
	"os"
	"slices"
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

func TestCheckAdvisesThePinnedVersion(t *testing.T) {
	requirements, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	words := strings.Fields(string(requirements))
	if pinned := words[slices.Index(words, module)+1]; pinned != testedVersion {
		t.Errorf("got testedVersion %s, want %s as in go.mod; scripts/upgrade-franz-go.sh sets both", testedVersion, pinned)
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

package kgox

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestKgoPassesTheRuntimeChecks(t *testing.T) {
	for _, p := range allProbes() {
		if !p.passes {
			t.Errorf("a probe failed: %s", p.problem)
		}
	}
	if !canTakeHooks() {
		t.Error("hooks cannot be taken")
	}
}

func TestCheckNamesBothVersions(t *testing.T) {
	err := check("v1.99.0", []probe{{passes: true}, {problem: "something has changed"}}, nil)
	for _, want := range []string{"something has changed", "v1.99.0", testedVersion} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want it to contain %q", err, want)
		}
	}
}

func TestCheckRejectsOnlyAProgramWithTheChangedOption(t *testing.T) {
	renamed := []probe{probeName("FormerName", kgo.KeepControlRecords())}
	if err := check("v1.99.0", renamed, []kgo.Opt{kgo.ConsumeRegex(), nil}); err != nil {
		t.Errorf("got %v for a program without the option, want nil", err)
	}
	if err := check("v1.99.0", renamed, []kgo.Opt{kgo.KeepControlRecords()}); err == nil {
		t.Error("got nil for a program with the option, want an error")
	}
}

func TestCheckRejectsOnlyAProgramWithAMisreadOffset(t *testing.T) {
	programs := map[string][]kgo.Opt{
		"default":   nil,
		"start":     {kgo.ConsumeStartOffset(kgo.NewOffset().AtStart())},
		"committed": {kgo.ConsumeStartOffset(kgo.NewOffset().AtCommitted())},
		"end":       {kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd())},
		"relative":  {kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd().Relative(-100))},
		"time":      {kgo.ConsumeResetOffset(kgo.NewOffset().AfterMilli(1e12))},
		"lookback":  {kgo.ConsumeStartOffset(kgo.LookbackOffset(time.Hour))},
		"rewind":    {kgo.ConsumeResetOffset(kgo.RewindOffset(time.Hour))},
		"adjusted":  {sampleAdjust},
	}
	for name, c := range map[string]struct {
		misread  func(*OffsetParts)
		rejected []string
	}{
		"nothing":  {func(*OffsetParts) {}, nil},
		"Relative": {func(o *OffsetParts) { o.Relative = 0 }, []string{"adjusted", "relative"}},
		"ByTime":   {func(o *OffsetParts) { o.ByTime = false }, []string{"adjusted", "end", "time"}},
		"Rewinds":  {func(o *OffsetParts) { o.Rewinds = false }, []string{"adjusted", "rewind"}},
		"Lookback": {func(o *OffsetParts) { o.Lookback = "" }, []string{"adjusted", "lookback", "rewind"}},
		"At":       {func(o *OffsetParts) { o.At = 0 }, slices.Sorted(maps.Keys(programs))},
	} {
		probes := probeOffsets(func(o kgo.Offset) OffsetParts {
			parts := PartsOf(o)
			c.misread(&parts)
			return parts
		})
		var rejected []string
		for _, program := range slices.Sorted(maps.Keys(programs)) {
			if check("v1.99.0", probes, programs[program]) != nil {
				rejected = append(rejected, program)
			}
		}
		if !slices.Equal(rejected, c.rejected) {
			t.Errorf("if %s is misread: got %v rejected, want %v", name, rejected, c.rejected)
		}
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

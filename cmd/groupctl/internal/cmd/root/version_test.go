package root

import (
	"runtime/debug"
	"testing"
)

func TestVersionLine(t *testing.T) {
	built := func(version string, settings ...debug.BuildSetting) *debug.BuildInfo {
		return &debug.BuildInfo{GoVersion: "go1.26", Main: debug.Module{Version: version}, Settings: settings}
	}
	commit := []debug.BuildSetting{{Key: "vcs.revision", Value: "abc"}, {Key: "vcs.time", Value: "2026-01-02T03:04:05Z"}, {Key: "vcs.modified", Value: "true"}}
	for want, got := range map[string]string{
		"v1.2.3; go1.26":                                               versionLine(built("v1.2.3"), true),
		"(development build); go1.26":                                  versionLine(built("(devel)"), true),
		"v1.2.3; commit abc of 2026-01-02T03:04:05Z; go1.26":           versionLine(built("v1.2.3", commit[:2]...), true),
		"v1.2.3; commit abc of 2026-01-02T03:04:05Z, modified; go1.26": versionLine(built("v1.2.3", commit...), true),
		"(unknown version: built without build information)":           versionLine(nil, false),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

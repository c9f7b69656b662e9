package root

import (
	"runtime/debug"
	"strings"
)

// versionLine returns the text of --version: the module version, the commit and the Go version.
func versionLine(info *debug.BuildInfo, ok bool) string {
	if !ok {
		return "(unknown version: built without build information)"
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	version := info.Main.Version
	if version == "" || version == "(devel)" {
		version = "(development build)"
	}
	parts := []string{version}
	if commit := settings["vcs.revision"]; commit != "" {
		text := "commit " + commit
		if at := settings["vcs.time"]; at != "" {
			text += " of " + at
		}
		if settings["vcs.modified"] == "true" {
			text += ", modified"
		}
		parts = append(parts, text)
	}
	return strings.Join(append(parts, info.GoVersion), "; ")
}

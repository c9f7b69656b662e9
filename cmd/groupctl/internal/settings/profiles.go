package settings

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
)

const profilesVariable = "GROUPCTL_PROFILES"

// fileFlags take paths. In a profile, they are relative to the directory of the profiles file.
var fileFlags = []string{"config", "tls-ca", "tls-cert", "tls-key", "password-file", "token-file"}

func (s *Settings) profilesPath() (string, error) {
	if path := s.getenv(profilesVariable); path != "" {
		return path, nil
	}
	folder, err := os.UserConfigDir()
	return filepath.Join(folder, "groupctl", "profiles"), err
}

// readProfiles returns the settings of each profile.
func (s *Settings) readProfiles(root *cobra.Command) (map[string]map[string]string, error) {
	path, err := s.profilesPath()
	if err != nil {
		return nil, exit.Usagef("cannot locate the profiles file (%v); set %s to its path", err, profilesVariable)
	}
	text, err := textfile.Read(path)
	if err != nil {
		return nil, exit.Usagef("cannot read the profiles: %v; create that file, or set %s to another path", err, profilesVariable)
	}
	profiles, err := parseProfiles(text, settingNames(root))
	if err != nil {
		return nil, exit.Usagef("%s", path+": "+err.Error())
	}
	for _, profile := range profiles {
		for _, name := range fileFlags {
			file := profile[name]
			if inHome, ok := strings.CutPrefix(file, "~/"); ok {
				home, err := os.UserHomeDir()
				if err != nil {
					return nil, exit.Usagef("%s: cannot expand ~ in %s (%v); use an absolute path", path, name, err)
				}
				profile[name] = filepath.Join(home, inHome)
			} else if file != "" && !filepath.IsAbs(file) {
				profile[name] = filepath.Join(filepath.Dir(path), file)
			}
		}
	}
	return profiles, nil
}

// settingNames returns the names that are valid in a profile.
func settingNames(root *cobra.Command) []string {
	var names []string
	var add func(*cobra.Command)
	add = func(command *cobra.Command) {
		command.LocalFlags().VisitAll(func(flag *pflag.Flag) {
			if isSetting(flag) && flag.Name != "profile" {
				names = append(names, settingName(command, flag))
			}
		})
		for _, child := range command.Commands() {
			add(child)
		}
	}
	add(root)
	return names
}

// parseProfiles parses "name = value" lines under [profile] headers. Errors never include a value,
// because it could be a password.
func parseProfiles(text string, known []string) (map[string]map[string]string, error) {
	profiles := map[string]map[string]string{}
	var profile map[string]string
	for i, line := range textfile.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' || line[0] == ';' {
			continue
		}
		if inside, ok := strings.CutPrefix(line, "["); ok {
			name, ok := strings.CutSuffix(inside, "]")
			if name = strings.TrimSpace(name); !ok || name == "" || profiles[name] != nil {
				return nil, fmt.Errorf("line %d is an invalid or duplicate profile header; use a unique name, such as [prod]", i+1)
			}
			profile = map[string]string{}
			profiles[name] = profile
			continue
		}
		name, value, found := strings.Cut(line, "=")
		name, value = strings.ToLower(strings.TrimSpace(name)), strings.TrimSpace(value)
		if quoted := strings.Trim(value, `"`); value == `"`+quoted+`"` {
			value = quoted // as in TOML
		}
		_, repeated := profile[name]
		switch {
		case !found || profile == nil:
			return nil, fmt.Errorf("line %d is not of the form name = value under a [profile] header", i+1)
		case strings.Contains(name, "password") && !slices.Contains(known, name):
			return nil, fmt.Errorf("line %d contains a password, and profiles must not contain secrets; use password-file", i+1)
		case !slices.Contains(known, name):
			return nil, fmt.Errorf("line %d has an unknown setting; write bootstrap-server for --bootstrap-server, and watch-rate for the --rate of watch", i+1)
		case repeated:
			return nil, fmt.Errorf("line %d sets %s a second time", i+1, name)
		}
		profile[name] = value
	}
	return profiles, nil
}

// ProfileNames returns the sorted names of all profiles, or nil if the file is missing or invalid.
func (s *Settings) ProfileNames(root *cobra.Command) []string {
	profiles, _ := s.readProfiles(root)
	return slices.Sorted(maps.Keys(profiles))
}

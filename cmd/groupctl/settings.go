package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
)

const (
	profileVariable  = "GROUPCTL_PROFILE"
	profilesVariable = "GROUPCTL_PROFILES"
)

// source is where the value of a flag comes from. The highest counts.
type source int

const (
	fromDefault source = iota
	fromProfile
	fromEnvironment
	fromCommandLine
)

// Flags that change something in a cluster. They count on the command line only, so that
// nothing happens because of a variable that somebody forgot.
var actingFlags = []string{"execute", lossFlag, "create-internal-topic"}

// commandLineOnly marks a flag that says what an acting command changes, for the same reason.
const commandLineOnly = "command line only"

// Flags that name files, which a profile may name from its own folder on.
var fileFlags = []string{"config", "tls-ca", "tls-cert", "tls-key", "password-file", "token-file"}

// isSecurity is whether a flag says how the brokers let a client in.
func isSecurity(flag string) bool {
	return flag == "user" || flag == "password-file" || flag == "tls" || strings.HasPrefix(flag, "tls-") ||
		strings.HasPrefix(flag, "sasl") || strings.HasPrefix(flag, "token-")
}

// settingName is the name of a flag in a profile, such as timeout, and watch-rate for a flag
// that only watch has. In the environment it is GROUPCTL_WATCH_RATE.
func settingName(command *cobra.Command, flag *pflag.Flag) string {
	if command.Root().PersistentFlags().Lookup(flag.Name) != nil {
		return flag.Name
	}
	_, path, _ := strings.Cut(command.CommandPath(), " ")
	return strings.ReplaceAll(path, " ", "-") + "-" + flag.Name
}

func variableOf(setting string) string {
	return "GROUPCTL_" + strings.ToUpper(strings.ReplaceAll(setting, "-", "_"))
}

// isSetting is whether a flag may come from the environment or a profile.
func isSetting(flag *pflag.Flag) bool {
	return flag.Name != "help" && flag.Name != "version" && !slices.Contains(actingFlags, flag.Name) && flag.Annotations[commandLineOnly] == nil
}

// fill gives the flags that the command line leaves out the values of the environment, then
// those of the profile. A client configuration says all of security: what ranks lower than
// the place that names it adds nothing to that.
func (s *session) fill(command *cobra.Command) error {
	s.sources = map[string]source{}
	var profile map[string]string
	for _, name := range fillable(command) {
		flag := command.Flags().Lookup(name)
		setting := settingName(command, flag)
		value, from, where := s.getenv(variableOf(setting)), fromEnvironment, variableOf(setting)
		if value == "" {
			value, from, where = profile[setting], fromProfile, setting+" in the profile "+s.profile
		}
		switch {
		case flag.Changed:
			s.sources[name] = fromCommandLine
		case value == "", isSecurity(name) && from < s.sources["config"]:
		default:
			s.sources[name] = from
			if err := command.Flags().Set(name, value); err != nil {
				return &usageError{fmt.Sprintf("%s is not a valid value for --%s; use %s", where, name, valuesOf(flag))}
			}
		}
		if name == "profile" && s.profile != "" {
			profiles, err := s.readProfiles(command.Root())
			if err != nil {
				return err
			}
			if profile = profiles[s.profile]; profile == nil {
				return &usageError{fmt.Sprintf("unknown profile %q; available profiles: %s", s.profile, strings.Join(slices.Sorted(maps.Keys(profiles)), ", "))}
			}
		}
	}
	return nil
}

// fillable are the flags of a command in the order in which they are filled.
func fillable(command *cobra.Command) []string {
	names := []string{"profile", "read-only"}
	if isDemo(command) {
		return names // it plays in this process, unless the command line names brokers
	}
	ofZooKeeper := command.Flags().Changed("zookeeper") // and what is set is about brokers
	if !ofZooKeeper {
		names = append(names, "config")
	}
	command.Flags().VisitAll(func(flag *pflag.Flag) {
		if isSetting(flag) && !slices.Contains(names, flag.Name) && !(ofZooKeeper && (flag.Name == "config" || isSecurity(flag.Name))) {
			names = append(names, flag.Name)
		}
	})
	return names
}

func isDemo(command *cobra.Command) bool { return command.Name() == "demo" }

// forbid refuses what would change a cluster, if --read-only is set.
func (s *session) forbid(command *cobra.Command) error {
	acts := isDemo(command) && (command.Flags().Changed("brokers") || command.Flags().Changed("bootstrap-server"))
	for _, name := range actingFlags {
		flag := command.Flags().Lookup(name)
		acts = acts || flag != nil && flag.Value.String() == "true"
	}
	if !s.readOnly || !acts {
		return nil
	}
	by := map[source]string{fromCommandLine: "--read-only", fromEnvironment: variableOf("read-only"), fromProfile: "the profile " + s.profile}
	return &usageError{fmt.Sprintf("this command would change the cluster, but %s forbids that; to allow it, pass --read-only=false", by[s.sources["read-only"]])}
}

// profilesPath is the file with the profiles.
func (s *session) profilesPath() (string, error) {
	if path := s.getenv(profilesVariable); path != "" {
		return path, nil
	}
	folder, err := os.UserConfigDir()
	return filepath.Join(folder, "groupctl", "profiles"), err
}

// readProfiles returns the settings of each profile.
func (s *session) readProfiles(root *cobra.Command) (map[string]map[string]string, error) {
	path, err := s.profilesPath()
	if err != nil {
		return nil, &usageError{fmt.Sprintf("cannot locate the profiles file (%v); set %s to its path", err, profilesVariable)}
	}
	text, err := textfile.Read(path)
	if err != nil {
		return nil, &usageError{fmt.Sprintf("cannot read the profiles: %v; create that file, or set %s to another path", err, profilesVariable)}
	}
	profiles, err := parseProfiles(text, settings(root))
	if err != nil {
		return nil, &usageError{path + ": " + err.Error()}
	}
	for _, profile := range profiles {
		for _, name := range fileFlags {
			if file := profile[name]; file != "" && !filepath.IsAbs(file) {
				profile[name] = filepath.Join(filepath.Dir(path), file)
			}
		}
	}
	return profiles, nil
}

// settings are the names that a profile may have.
func settings(root *cobra.Command) []string {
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

// parseProfiles reads lines of the form name = value below a [profile]. No error shows a
// value: somebody may have written a password there.
func parseProfiles(text string, known []string) (map[string]map[string]string, error) {
	profiles := map[string]map[string]string{}
	var profile map[string]string
	for i, line := range strings.Split(text, "\n") {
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
		switch {
		case !found || profile == nil:
			return nil, fmt.Errorf("line %d is not of the form name = value under a [profile] header", i+1)
		case strings.Contains(name, "password") && !slices.Contains(known, name):
			return nil, fmt.Errorf("line %d contains a password, and profiles must not contain secrets; use password-file", i+1)
		case !slices.Contains(known, name):
			return nil, fmt.Errorf("line %d has an unknown setting; write bootstrap-server for --bootstrap-server, and watch-rate for the --rate of watch", i+1)
		case profile[name] != "":
			return nil, fmt.Errorf("line %d sets %s a second time", i+1, name)
		}
		profile[name] = value
	}
	return profiles, nil
}

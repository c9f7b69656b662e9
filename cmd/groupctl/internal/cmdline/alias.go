package cmdline

import "github.com/spf13/pflag"

// AddAlias makes the command line accept name, as other tools spell it, for the string flag target.
// The alias has no environment variable or profile key, and a command's own flag of that name hides it.
func AddAlias(flags *pflag.FlagSet, name, target string) {
	flags.AddFlag(&pflag.Flag{
		Name: name, Usage: flags.Lookup(target).Usage, Hidden: true,
		Value:       alias{flags, target},
		Annotations: map[string][]string{commandLineOnlyAnnotation: {"true"}},
	})
}

// CanonicalName returns the name of flag, or of its target if it is an alias.
func CanonicalName(flag *pflag.Flag) string {
	if a, ok := flag.Value.(alias); ok {
		return a.target
	}
	return flag.Name
}

// alias sets its target through the flag set, so that the target counts as given on the command line.
type alias struct {
	flags  *pflag.FlagSet
	target string
}

func (a alias) Set(value string) error { return a.flags.Set(a.target, value) }
func (a alias) String() string         { return "" }
func (a alias) Type() string           { return "string" }

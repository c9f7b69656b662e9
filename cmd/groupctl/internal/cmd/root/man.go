package root

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
)

func newManCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "man DIRECTORY",
		Short:   "Write the man pages to a directory",
		Long:    `Write one man page per command, such as groupctl-group-describe.1, to a directory.`,
		Hidden:  true, // release archives already include the pages
		Example: `  groupctl man /usr/local/share/man/man1`,
		Args: func(command *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return exit.Usagef("'groupctl man' needs one directory; see 'groupctl man --help'")
			}
			return nil
		},
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveFilterDirs
		},
		RunE: func(command *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			return writeManPages(command.Root(), args[0])
		},
	}
}

// writeManPages writes the pages of a command and its subcommands.
func writeManPages(command *cobra.Command, folder string) error {
	var page strings.Builder
	manPage(&page, command)
	if err := os.WriteFile(filepath.Join(folder, manName(command)+".1"), []byte(page.String()), 0o644); err != nil {
		return err
	}
	for _, child := range command.Commands() {
		if child.IsAvailableCommand() {
			if err := writeManPages(child, folder); err != nil {
				return err
			}
		}
	}
	return nil
}

func manName(command *cobra.Command) string {
	return strings.ReplaceAll(command.CommandPath(), " ", "-")
}

// manPage writes a command's help in man(7) format. It has no date, so that builds are reproducible.
func manPage(w io.Writer, command *cobra.Command) {
	version, _, _ := strings.Cut(command.Root().Version, ";")
	fmt.Fprintf(w, ".TH \"%s\" 1 \"\" \"groupctl %s\"\n", roff(strings.ToUpper(manName(command))), roff(version))
	fmt.Fprintf(w, ".SH NAME\n%s \\- %s\n", roff(manName(command)), roff(command.Short))
	command.InitDefaultHelpFlag() // before UseLine, which mentions flags only if there are some
	use := command.UseLine()
	if command.HasAvailableSubCommands() {
		use = command.CommandPath() + " COMMAND [flags]"
	}
	fmt.Fprintf(w, ".SH SYNOPSIS\n%s\n", roff(use))
	if command.Long != "" {
		fmt.Fprintf(w, ".SH DESCRIPTION\n.nf\n%s\n.fi\n", roff(command.Long))
	}
	fmt.Fprint(w, ".SH OPTIONS\n")
	command.LocalFlags().VisitAll(func(flag *pflag.Flag) { manFlag(w, flag) })
	if command.HasParent() {
		fmt.Fprint(w, ".PP\nSee groupctl(1) for the global options.\n")
	}
	if command.Example != "" {
		fmt.Fprintf(w, ".SH EXAMPLES\n.nf\n%s\n.fi\n", roff(command.Example))
	}
	var others []string
	if command.HasParent() {
		others = append(others, manName(command.Parent())+"(1)")
	}
	for _, child := range command.Commands() {
		if child.IsAvailableCommand() {
			others = append(others, manName(child)+"(1)")
		}
	}
	fmt.Fprintf(w, ".SH SEE ALSO\n%s\n", roff(strings.Join(others, ", ")))
}

func manFlag(w io.Writer, flag *pflag.Flag) {
	if flag.Hidden {
		return
	}
	value, usage := pflag.UnquoteUsage(flag)
	name := "--" + flag.Name
	if flag.Shorthand != "" {
		name = "-" + flag.Shorthand + ", " + name
	}
	switch flag.DefValue {
	case "", "0", "0s", "false", "[]":
	default:
		usage += " (default " + flag.DefValue + ")"
	}
	fmt.Fprintf(w, ".TP\n\\fB%s\\fR %s\n%s\n", roff(name), roff(value), roff(usage))
}

// roff escapes text so that no line is read as a request. An unescaped - would render as a
// typographic hyphen, which shells do not accept.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`, `"`, `\(dq`).Replace(text)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}

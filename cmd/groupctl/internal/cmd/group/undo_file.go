package group

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
	"github.com/groupkit/groupkit/inspect/act"
)

// saveFlag adds --save, the path of the undo file.
func saveFlag(command *cobra.Command, path *string) {
	command.Flags().StringVar(path, "save", "", "save the current offsets to this new file (default: ./GROUP-TIME.json)")
	cmdline.CommandLineOnly(command, "save")
}

// checkNewFile rejects the path that a later command would take for standard input.
func checkNewFile(flag, path string) error {
	if path == textfile.Stdin {
		return exit.Usagef("--%s cannot write to standard output; use a file name", flag)
	}
	return nil
}

// saveOffsets writes the offsets to a new file and returns its path.
func saveOffsets(path string, before act.SavedOffsets) (string, error) {
	if path == "" {
		path = defaultUndoFile(runtime.GOOS, before)
	}
	text, err := json.MarshalIndent(before, "", "  ")
	if err == nil {
		err = writeNewFile(path, append(text, '\n'))
	}
	if err != nil {
		return path, fmt.Errorf("%w; choose a new file with --save", err)
	}
	return path, nil
}

// defaultUndoFile returns GROUP-TIME.json. A long group ID is cut to fit the usual limit of 255 bytes.
func defaultUndoFile(goos string, before act.SavedOffsets) string {
	escape := url.PathEscape
	if goos == "windows" {
		escape = escapeForWindows
	}
	name := ""
	for _, r := range before.Group {
		if len(name) > 200 {
			break
		}
		name += escape(string(r))
	}
	if goos == "windows" && windowsDevice.MatchString(name) {
		name = "_" + name
	}
	return name + "-" + before.SavedAt.Format("20060102T150405.000Z") + ".json"
}

// windowsDevice matches the file names that Windows takes for a device, whatever follows the dot.
var windowsDevice = regexp.MustCompile(`(?i)^(con|prn|aux|nul|com\d|lpt\d)\.`)

// escapeForWindows also escapes the colon, which NTFS reserves. It avoids the percent sign, which cmd.exe expands.
func escapeForWindows(text string) string {
	return strings.ReplaceAll(url.QueryEscape(text), "%", "_")
}

// writeNewFile creates and syncs a file. It fails if the file exists, and leaves no partial file.
func writeNewFile(path string, content []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		_ = os.Remove(path) // the write error is the one to report
	}
	return err
}

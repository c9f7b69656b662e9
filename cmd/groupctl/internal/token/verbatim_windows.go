package token

import (
	"os/exec"
	"strings"
	"syscall"
)

// passVerbatim keeps Go from escaping the arguments' quotes with backslashes, which cmd.exe does not understand.
func passVerbatim(command *exec.Cmd) {
	command.SysProcAttr = &syscall.SysProcAttr{CmdLine: strings.Join(command.Args, " ")}
}

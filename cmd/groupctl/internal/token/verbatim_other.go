//go:build !windows

package token

import "os/exec"

// passVerbatim does nothing, because a program gets its arguments unchanged on systems other than Windows.
func passVerbatim(*exec.Cmd) {}

//go:build !windows

package token

import "os/exec"

// passVerbatim does nothing, because a program gets its arguments unchanged here.
func passVerbatim(*exec.Cmd) {}

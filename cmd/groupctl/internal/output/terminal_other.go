//go:build !linux && !darwin && !windows

package output

import "os"

// reportedColumns returns 0, because package syscall cannot read a terminal's width here.
func reportedColumns(*os.File) int { return 0 }

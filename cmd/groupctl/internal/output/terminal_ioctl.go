//go:build linux || darwin

package output

import (
	"os"
	"syscall"
	"unsafe"
)

// reportedColumns returns the width of a terminal, or 0 if it is unknown. It avoids golang.org/x/term,
// which would become a requirement of every program that imports the library.
func reportedColumns(terminal *os.File) int {
	var size struct{ _, columns, _, _ uint16 } // struct winsize
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, terminal.Fd(), syscall.TIOCGWINSZ, uintptr(unsafe.Pointer(&size)))
	if errno != 0 {
		return 0
	}
	return int(size.columns)
}

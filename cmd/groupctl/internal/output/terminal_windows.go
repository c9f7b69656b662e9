package output

import (
	"os"
	"syscall"
	"unsafe"
)

// screenBufferInfo is CONSOLE_SCREEN_BUFFER_INFO.
type screenBufferInfo struct {
	_, _   [2]int16 // buffer size and cursor position
	_      uint16   // attributes
	window struct{ left, _, right, _ int16 }
	_      [2]int16 // maximum window size
}

// reportedColumns returns the width of a console's window, or 0 if it is unknown.
func reportedColumns(console *os.File) int {
	getInfo := syscall.NewLazyDLL("kernel32.dll").NewProc("GetConsoleScreenBufferInfo")
	var info screenBufferInfo
	succeeded, _, _ := getInfo.Call(console.Fd(), uintptr(unsafe.Pointer(&info)))
	if succeeded == 0 {
		return 0
	}
	return int(info.window.right-info.window.left) + 1
}

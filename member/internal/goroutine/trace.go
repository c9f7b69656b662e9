package goroutine

import (
	"bytes"
	"runtime"
	"strconv"
)

// traceID returns the number with which the goroutine's stack trace begins:
// "goroutine 7 [running]:".
func traceID() uintptr {
	var trace [40]byte
	text := bytes.TrimPrefix(trace[:runtime.Stack(trace[:], false)], []byte("goroutine "))
	text, _, _ = bytes.Cut(text, []byte(" "))
	id, err := strconv.ParseUint(string(text), 10, 64)
	if err != nil {
		panic("the runtime writes stack traces in another way: " + err.Error())
	}
	return uintptr(id)
}

package goroutine

import (
	"bytes"
	"runtime"
	"strconv"
)

// traceID parses the goroutine's number from the first line of its stack trace: "goroutine 7 [running]:".
func traceID() uintptr {
	var trace [40]byte
	text := bytes.TrimPrefix(trace[:runtime.Stack(trace[:], false)], []byte("goroutine "))
	text, _, _ = bytes.Cut(text, []byte(" "))
	id, err := strconv.ParseUint(string(text), 10, 64)
	if err != nil {
		panic("cannot parse the goroutine ID from a stack trace: " + err.Error())
	}
	return uintptr(id)
}

package kgox

import (
	"net"
	"os"
	"syscall"
	"testing"
)

func TestResetOnEachPlatform(t *testing.T) {
	for _, test := range []struct {
		goos  string
		errno syscall.Errno
		want  bool
	}{
		{"linux", syscall.ECONNRESET, true},
		{"linux", 10054, false},
		{"windows", 10053, true},
		{"windows", 10054, true},
		{"windows", 10061, false}, // refused
	} {
		err := &net.OpError{Op: "read", Err: os.NewSyscallError("read", test.errno)}
		if got := isResetOn(test.goos, err); got != test.want {
			t.Errorf("error %d on %s: got %t, want %t", test.errno, test.goos, got, test.want)
		}
	}
}

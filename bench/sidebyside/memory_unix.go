//go:build unix

package main

import "syscall"

// limitMemory limits this process's address space, so that a peer that runs out of memory cannot
// take down other processes.
func limitMemory(bytes uint64) error {
	return syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{Cur: bytes, Max: bytes})
}

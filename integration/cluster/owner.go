package cluster

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// The labels of every container and network that this package creates.
const (
	labelHarness = "io.groupkit.integration" // "1"
	labelCluster = "io.groupkit.cluster"     // the cluster's name
	labelNode    = "io.groupkit.node"        // the node ID
	labelAddress = "io.groupkit.address"     // the node's address for clients
	labelIP      = "io.groupkit.ip"          // its address in the network
	labelKeep    = "io.groupkit.keep"        // the fingerprint of a kept cluster
	labelHost    = "io.groupkit.owner.host"  // the owner's machine and PID namespace
	labelBoot    = "io.groupkit.owner.boot"  // that machine's boot ID
	labelPID     = "io.groupkit.owner.pid"   // the process
	labelStarted = "io.groupkit.owner.start" // when the process started, in clock ticks since boot
)

// An owner identifies a process uniquely, across time and across all machines that share the
// engine. A PID is not enough: it is reused, and means nothing in another namespace.
type owner struct {
	host, boot string
	pid        int
	started    string
}

// currentOwner identifies this process. Without /proc it has only the PID.
func currentOwner() owner {
	name, _ := os.Hostname()
	namespace, _ := os.Readlink("/proc/self/ns/pid")
	boot := fileContent("/proc/sys/kernel/random/boot_id")
	pid := os.Getpid()
	return owner{
		host: hostIdentity(name, fileContent("/etc/machine-id"), namespace, boot),
		boot: boot, pid: pid, started: startTime(pid),
	}
}

// hostIdentity identifies this machine and PID namespace. Host names are not unique, and the root
// namespace has the same number everywhere. Without a machine ID it uses the boot ID, so resources
// from before a reboot look like those of another machine.
func hostIdentity(name, machine, namespace, boot string) string {
	if machine == "" {
		machine = boot
	}
	return strings.Join([]string{name, machine, namespace}, "/")
}

// fileContent returns "" if the file cannot be read.
func fileContent(path string) string {
	content, _ := os.ReadFile(path)
	return strings.TrimSpace(string(content))
}

func (o owner) labels() map[string]string {
	return map[string]string{labelHost: o.host, labelBoot: o.boot, labelPID: strconv.Itoa(o.pid), labelStarted: o.started}
}

// liveness is the state of a resource's owner.
type liveness int

const (
	unknown liveness = iota // it is on another machine
	alive
	dead
)

// livenessOf reports whether the owner in the labels is alive. running returns the start time of a local
// process, and whether it exists.
func (o owner) livenessOf(labels map[string]string, running func(pid int) (started string, ok bool)) liveness {
	if labels[labelHost] != o.host {
		return unknown
	}
	if labels[labelBoot] != o.boot {
		return dead
	}
	pid, err := strconv.Atoi(labels[labelPID])
	if err != nil {
		return dead
	}
	if started, ok := running(pid); ok && started == labels[labelStarted] {
		return alive
	}
	return dead
}

// processRunning looks up a local process.
func processRunning(pid int) (started string, ok bool) {
	err := syscall.Kill(pid, 0)
	return startTime(pid), err == nil || err == syscall.EPERM
}

// startTime returns field 22 of /proc/PID/stat, or "".
func startTime(pid int) string {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return ""
	}
	// Field 2, the command name, is in parentheses and may contain anything.
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if len(fields) > 19 {
		return fields[19]
	}
	return ""
}

package simulate

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
)

// The types of messages to the JVM. Simulation.java documents their bodies.
const (
	messageTick byte = iota
	messageStart
	messageRequest
	messageTopic
	messageMove
	messageReplication
	messageGroupConfig
)

// A jvm is the process in which Kafka's coordinators run, one simulation at a time.
type jvm struct {
	*java
	mu sync.Mutex
}

// startJVM starts the JVM with the classes that build.sh put in folder. If running is set, it connects to the JVM
// of walks.sh instead, through the pipes running.in and running.out.
func startJVM(folder, running string) (*jvm, error) {
	if running != "" {
		return joinJVM(running)
	}
	process, err := startJava("-cp", folder+"/classes:"+folder+"/coordinator/*", "org.apache.kafka.coordinator.group.Simulation")
	return &jvm{java: process}, err
}

func joinJVM(running string) (*jvm, error) {
	out, errOut := syscall.Open(running+".out", syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	in, errIn := syscall.Open(running+".in", syscall.O_WRONLY|syscall.O_CLOEXEC, 0)
	if err := errors.Join(errOut, errIn, syscall.SetNonblock(out, true)); err != nil {
		return nil, err
	}
	// A run that panicked may have left a response in the pipe.
	for n, left := 1, make([]byte, 1<<16); n > 0; {
		n, _ = syscall.Read(out, left)
	}
	return &jvm{java: &java{in: pipe(in), out: bufio.NewReader(pipe(out))}}, syscall.SetNonblock(out, false)
}

// A java process reads messages from stdin and responds on stdout. Start it outside a synctest bubble.
type java struct {
	in  pipe
	out *bufio.Reader
	cmd *exec.Cmd // nil if walks.sh started it
}

func startJava(args ...string) (*java, error) {
	cmd := exec.Command("java", append([]string{
		"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
	}, args...)...)
	cmd.Stderr = os.Stderr
	var in, out [2]int
	if err := errors.Join(openPipe(&in), openPipe(&out)); err != nil {
		return nil, err
	}
	stdin, stdout := os.NewFile(uintptr(in[0]), "stdin"), os.NewFile(uintptr(out[1]), "stdout")
	defer stdin.Close()
	defer stdout.Close()
	cmd.Stdin, cmd.Stdout = stdin, stdout
	return &java{in: pipe(in[1]), out: bufio.NewReader(pipe(out[0])), cmd: cmd}, cmd.Start()
}

// openPipe opens a blocking pipe that child processes do not inherit. macOS lacks syscall.Pipe2.
func openPipe(ends *[2]int) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := syscall.Pipe(ends[:]); err != nil {
		return err
	}
	syscall.CloseOnExec(ends[0])
	syscall.CloseOnExec(ends[1])
	return nil
}

// close stops the process, unless it is shared.
func (j *java) close() error {
	_ = syscall.Close(int(j.in))
	if j.cmd == nil {
		return nil
	}
	return j.cmd.Wait()
}

// An effect describes the coordinators after a message.
type effect struct {
	next      int64 // when their next timer fires, in Unix milliseconds, or -1
	wrote     bool  // to __consumer_offsets
	converted bool  // a classic group with members became a KIP-848 group
}

// send sends a message, and passes on the responses that have completed.
//
// The waiting goroutine is not durably blocked in synctest's sense, so virtual time does not advance until Java
// has responded.
func (j *jvm) send(kind byte, token int32, body []byte, respond func(token int32, response []byte)) (effect, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	message := binary.BigEndian.AppendUint32(make([]byte, 0, 17+len(body)), uint32(13+len(body)))
	message = binary.BigEndian.AppendUint64(append(message, kind), uint64(trueNow().UnixMilli()))
	message = append(binary.BigEndian.AppendUint32(message, uint32(token)), body...)
	if _, err := j.in.Write(message); err != nil {
		return effect{}, fmt.Errorf("the coordinator JVM has exited; see its output: %w", err)
	}
	reply, err := greynet.ReadFrame(j.out)
	if err != nil {
		return effect{}, fmt.Errorf("the coordinator JVM has exited; see its output: %w", err)
	}
	result := effect{next: int64(binary.BigEndian.Uint64(reply)), wrote: reply[8] != 0, converted: reply[9] != 0}
	for reply = reply[10:]; len(reply) > 0; {
		end := 8 + binary.BigEndian.Uint32(reply[4:])
		respond(int32(binary.BigEndian.Uint32(reply)), reply[8:end])
		reply = reply[end:]
	}
	return result, nil
}

// A pipe blocks without notifying Go's scheduler. With GOMAXPROCS=1 no other goroutine runs meanwhile, so a run
// does not depend on Java's speed.
type pipe int

func (p pipe) Read(b []byte) (int, error)  { return p.call(syscall.SYS_READ, b) }
func (p pipe) Write(b []byte) (int, error) { return p.call(syscall.SYS_WRITE, b) }

func (p pipe) call(kind uintptr, b []byte) (int, error) {
	for {
		n, _, errno := syscall.RawSyscall(kind, uintptr(p), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
		switch {
		case errno == syscall.EINTR:
		case errno != 0:
			return 0, errno
		case n == 0 && len(b) > 0:
			return 0, io.EOF
		default:
			return int(n), nil
		}
	}
}

// realTime reads the real clock, even inside a synctest bubble.
func realTime() time.Duration {
	var now syscall.Timeval
	_ = syscall.Gettimeofday(&now)
	return time.Duration(now.Nano())
}

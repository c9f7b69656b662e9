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
)

// What a message asks of the JVM; Simulation.java says what goes with each.
const (
	askTick byte = iota
	askStart
	askRequest
	askTopic
	askMove
	askReplication
	askGroupConfig
)

// A jvm is the process in which Kafka's coordinators run, one simulation at a time.
type jvm struct {
	*java
	mu sync.Mutex
}

// startJVM starts the process with the classes of folder, which build.sh fills. If walks.sh has started
// one, whose pipes are at running with .in and .out after it, it is that one.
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
	// A walk that panicked may have left an answer.
	for n, left := 1, make([]byte, 1<<16); n > 0; {
		n, _ = syscall.Read(out, left)
	}
	return &jvm{java: &java{in: pipe(in), out: bufio.NewReader(pipe(out))}}, syscall.SetNonblock(out, false)
}

// A java process answers messages by its stdin and stdout. It has to be started outside of
// a bubble.
type java struct {
	in  pipe
	out *bufio.Reader
	cmd *exec.Cmd // nil if somebody else started it
}

func startJava(args ...string) (*java, error) {
	cmd := exec.Command("java", append([]string{
		"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
	}, args...)...)
	cmd.Stderr = os.Stderr
	var in, out [2]int
	if err := errors.Join(syscall.Pipe2(in[:], syscall.O_CLOEXEC), syscall.Pipe2(out[:], syscall.O_CLOEXEC)); err != nil {
		return nil, err
	}
	stdin, stdout := os.NewFile(uintptr(in[0]), "stdin"), os.NewFile(uintptr(out[1]), "stdout")
	defer stdin.Close()
	defer stdout.Close()
	cmd.Stdin, cmd.Stdout = stdin, stdout
	return &java{in: pipe(in[1]), out: bufio.NewReader(pipe(out[0])), cmd: cmd}, cmd.Start()
}

// close ends the process, unless others use it.
func (j *java) close() error {
	_ = syscall.Close(int(j.in))
	if j.cmd == nil {
		return nil
	}
	return j.cmd.Wait()
}

// An effect is what a message did to the coordinators.
type effect struct {
	next      int64 // when they want to be called again, in ms since 1970, or -1 for never
	wrote     bool  // to __consumer_offsets
	converted bool  // a classic group with members became a KIP-848 group
}

// ask sends a message and hands on the responses that are complete by now.
//
// The goroutine that waits here for the process is not durably blocked, as synctest calls
// it: the bubble's clock stands still until Java has answered.
func (j *jvm) ask(what byte, token int32, body []byte, respond func(token int32, response []byte)) (effect, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	message := binary.BigEndian.AppendUint32(make([]byte, 0, 17+len(body)), uint32(13+len(body)))
	message = binary.BigEndian.AppendUint64(append(message, what), uint64(time.Now().UnixMilli()))
	message = append(binary.BigEndian.AppendUint32(message, uint32(token)), body...)
	if _, err := j.in.Write(message); err != nil {
		return effect{}, fmt.Errorf("the process of the coordinators has ended; its output says why: %w", err)
	}
	answer, err := readFrame(j.out)
	if err != nil {
		return effect{}, fmt.Errorf("the process of the coordinators has ended; its output says why: %w", err)
	}
	did := effect{next: int64(binary.BigEndian.Uint64(answer)), wrote: answer[8] != 0, converted: answer[9] != 0}
	for answer = answer[10:]; len(answer) > 0; {
		end := 8 + binary.BigEndian.Uint32(answer[4:])
		respond(int32(binary.BigEndian.Uint32(answer)), answer[8:end])
		answer = answer[end:]
	}
	return did, nil
}

// A pipe blocks without the knowledge of Go's scheduler. With GOMAXPROCS=1 no other
// goroutine runs meanwhile, so what happens does not depend on how long Java takes.
type pipe int

func (p pipe) Read(b []byte) (int, error)  { return p.call(syscall.SYS_READ, b) }
func (p pipe) Write(b []byte) (int, error) { return p.call(syscall.SYS_WRITE, b) }

func (p pipe) call(what uintptr, b []byte) (int, error) {
	for {
		n, _, errno := syscall.RawSyscall(what, uintptr(p), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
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

// realTime is a clock that no bubble changes.
func realTime() time.Duration {
	var now syscall.Timeval
	_ = syscall.Gettimeofday(&now)
	return time.Duration(now.Nano())
}

// readFrame reads what Kafka's protocol, and the one to the JVM, put a size before.
func readFrame(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	_, err := io.ReadFull(r, frame)
	return frame, err
}

func writeFrame(w io.Writer, frame []byte) error {
	_, err := w.Write(append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(frame)), uint32(len(frame))), frame...))
	return err
}

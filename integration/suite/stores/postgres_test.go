package stores

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
)

// A postgres is a PostgreSQL server on 127.0.0.1 that runs until the test ends.
type postgres struct {
	url      string
	programs string // the directory of initdb, postgres and psql

	command func() *exec.Cmd // of the server
	server  *child           // nil while it is stopped
}

func startPostgres(t *testing.T) *postgres {
	t.Helper()
	// Other users cannot enter the parent of t.TempDir.
	directory, err := os.MkdirTemp("", "groupkit-postgres")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(directory) })
	owner := postgresOwner(t, directory)
	db := &postgres{programs: postgresPrograms(t)}
	command := func(name string, args ...string) *exec.Cmd {
		c := exec.Command(filepath.Join(db.programs, name), append([]string{"-D", directory}, args...)...)
		c.Dir, c.SysProcAttr = directory, &syscall.SysProcAttr{Credential: owner}
		return c
	}
	if out, err := command("initdb", "--username=test", "--auth=trust", "--no-locale", "--no-sync").CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v: %s", err, out)
	}

	address := freeAddress(t)
	db.url = fmt.Sprintf("postgres://test@%s/postgres?sslmode=disable", address)
	port := strconv.Itoa(address.Port)
	db.command = func() *exec.Cmd {
		return command("postgres", "-h", "127.0.0.1", "-p", port, "-c", "unix_socket_directories=", "-c", "fsync=off")
	}
	db.start(t)
	return db
}

func (db *postgres) start(t *testing.T) {
	t.Helper()
	db.server = startChild(t, db.command())
	t.Cleanup(func() { db.stop(t) })
	harness.Eventually(t, "PostgreSQL accepts connections", func() (bool, string) {
		db.server.mustRun(t)
		out := db.server.output(t)
		return strings.Contains(out, "ready to accept connections"), out
	})
}

// stop aborts open transactions, and shuts the server down.
func (db *postgres) stop(t *testing.T) {
	t.Helper()
	if db.server == nil {
		return
	}
	db.server.signal(t, syscall.SIGINT)
	if err := db.server.wait(t); err != nil {
		t.Errorf("PostgreSQL exited with error %v, want a clean shutdown", err)
	}
	db.server = nil
}

// freeAddress returns a loopback address on which a child can listen.
func freeAddress(t *testing.T) *net.TCPAddr {
	t.Helper()
	free, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer free.Close()
	return free.Addr().(*net.TCPAddr)
}

// postgresPrograms finds the server's programs, which Debian does not put on the PATH.
func postgresPrograms(t *testing.T) string {
	t.Helper()
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(found) > 0 {
		return filepath.Dir(found[len(found)-1])
	}
	initdb, err := exec.LookPath("initdb")
	if err != nil {
		t.Fatalf("%v: install PostgreSQL (on Debian: postgresql)", err)
	}
	return filepath.Dir(initdb)
}

// postgresOwner returns the user that runs the server, or nil for the current user. PostgreSQL refuses
// to run as root, so root gives the directory to nobody.
func postgresOwner(t *testing.T, directory string) *syscall.Credential {
	t.Helper()
	if os.Geteuid() != 0 {
		return nil
	}
	nobody, err := user.Lookup("nobody")
	if err != nil {
		t.Fatal(err)
	}
	var owner syscall.Credential
	if _, err := fmt.Sscan(nobody.Uid+" "+nobody.Gid, &owner.Uid, &owner.Gid); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(directory, int(owner.Uid), int(owner.Gid)); err != nil {
		t.Fatal(err)
	}
	return &owner
}

// numbers runs a statement that returns a name and a number in each row.
func (db *postgres) numbers(t *testing.T, statement string) map[string]int64 {
	t.Helper()
	out, err := exec.Command(filepath.Join(db.programs, "psql"), "-XqAt", "-F", " ", "-c", statement, db.url).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", statement, err, out)
	}
	rows := make(map[string]int64)
	for line := range strings.Lines(string(out)) {
		var name string
		var number int64
		if _, err := fmt.Sscan(line, &name, &number); err != nil {
			t.Fatalf("%s: got row %q, want a name and a number", statement, line)
		}
		rows[name] = number
	}
	return rows
}

// A child is a program that a test signals. It is killed when the test ends, and its output is logged
// if the test failed.
type child struct {
	*subprocess.Process
	name string
	log  string // the file with its output
}

func startChild(t *testing.T, command *exec.Cmd) *child {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	command.Stdout, command.Stderr = log, log
	started, err := subprocess.Start(command, nil)
	if err != nil {
		t.Fatal(err)
	}
	c := &child{Process: started, name: filepath.Base(command.Path), log: log.Name()}
	t.Cleanup(func() {
		c.Kill()
		if t.Failed() {
			t.Logf("output of %s:\n%s", c, c.output(t))
		}
	})
	return c
}

func (c *child) String() string {
	return fmt.Sprintf("%s (process %d)", c.name, c.PID())
}

func (c *child) output(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(c.log)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func (c *child) signal(t *testing.T, signal syscall.Signal) {
	t.Helper()
	if err := c.Signal(signal); err != nil {
		t.Fatalf("signal %s: %v", c, err)
	}
}

// wait waits for the program to exit, and returns its exit error.
func (c *child) wait(t *testing.T) error {
	t.Helper()
	select {
	case <-c.Exited():
	case <-time.After(harness.Patience):
		t.Fatalf("%s still runs after %s, want it to exit", c, harness.Patience)
	}
	return c.Wait()
}

func (c *child) mustRun(t *testing.T) {
	t.Helper()
	select {
	case <-c.Exited():
		t.Fatalf("%s exited with error %v, want it to keep running", c, c.Wait())
	default:
	}
}

package zookeeper

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	client "github.com/go-zookeeper/zk"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/zk"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/sockstest"
)

// zooKeeperSecrets are the certificates of ZooKeeper and its clients.
type zooKeeperSecrets struct {
	server  cluster.ZooKeeperTLS
	config  *tls.Config
	ca, own string // files
	key     string
}

func newZooKeeperSecrets(t *testing.T) zooKeeperSecrets {
	t.Helper()
	authority := kafkatest.NewAuthority(t)
	var s zooKeeperSecrets
	s.server.Authorities = authority.PEM
	s.server.Certificate, s.server.Key = authority.Issue(t, "zookeeper", "127.0.0.1", "localhost", "zookeeper.invalid")
	certificate, key := authority.Issue(t, "ops")
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority.PEM)
	s.config = &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}
	folder := t.TempDir()
	s.ca, s.own, s.key = filepath.Join(folder, "ca.pem"), filepath.Join(folder, "me.pem"), filepath.Join(folder, "me.key")
	for path, content := range map[string][]byte{s.ca: authority.PEM, s.own: certificate, s.key: key} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// readOverTLS checks that the TLS port returns the same controller as the plaintext port.
func (s zooKeeperSecrets) readOverTLS(t *testing.T, c *cluster.Cluster) {
	plain, err := zk.Controller(t.Context(), c.ZooKeeper())
	if err != nil {
		t.Fatal(err)
	}
	// On a busy machine, a JVM's first TLS handshake can exceed the client's limit.
	var secured inspect.Answer[inspect.Controller]
	harness.Eventually(t, "ZooKeeper responds over TLS", func() (bool, string) {
		secured, err = zk.Controller(t.Context(), c.ZooKeeperTLS(), zk.TLS(s.config))
		return err == nil, fmt.Sprint(err)
	})
	if *secured.Data.Node != *plain.Data.Node || *secured.Data.Epoch != *plain.Data.Epoch || !slices.Equal(secured.Data.ZooKeeper.Brokers, []int32{1, 2, 3}) {
		t.Fatalf("got %+v, want the same controller as in plaintext", secured)
	}
	for event, err := range zk.Watch(t.Context(), c.ZooKeeperTLS(), zk.TLS(s.config)) {
		if err != nil || event.Kind != zk.Snapshot || *event.To != *plain.Data.Node {
			t.Errorf("got %v, %+v; want a snapshot with the controller", err, event)
		}
		break
	}
	// The TLS port rejects clients without a certificate, and plaintext clients.
	anonymous := s.config.Clone()
	anonymous.Certificates = nil
	for name, options := range map[string][]zk.Option{"without a certificate": {zk.TLS(anonymous)}, "in plaintext": nil} {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		_, err := zk.Controller(ctx, c.ZooKeeperTLS(), options...)
		cancel()
		if problem, ok := errors.AsType[inspect.Problem](err); !ok || problem.Code != inspect.CodeUnreachable {
			t.Errorf("%s: got %v, want the error unreachable", name, err)
		}
		t.Logf("%s: %v", name, err)
	}

	g := harness.BuildGroupctl(t, c)
	command := []string{"cluster", "controller", "--zookeeper", c.ZooKeeperTLS(), "--tls", "--tls-ca", s.ca, "--tls-cert", s.own, "--tls-key", s.key}
	out, err := exec.CommandContext(t.Context(), g.Path, command...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "1,2,3") {
		t.Errorf("got %v, %s; want the brokers 1,2,3", err, out)
	}
	proxy := &sockstest.Proxy{Hosts: map[string]string{"zookeeper.invalid:2182": c.ZooKeeperTLS()}}
	proxied := append(command, "--zookeeper", "zookeeper.invalid:2182", "--proxy", "socks5://"+kafkatest.Listen(t, proxy.Serve))
	out, err = exec.CommandContext(t.Context(), g.Path, proxied...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "1,2,3") {
		t.Errorf("through a proxy: got %v, %s; want the brokers 1,2,3", err, out)
	}
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	watching := exec.CommandContext(ctx, g.Path, append(command, "--watch")...)
	watching.Cancel = func() error { return watching.Process.Signal(os.Interrupt) }
	lines := subprocess.Output(t, watching)
	if first := bufio.NewScanner(lines); !first.Scan() || !strings.Contains(first.Text(), "held by zookeeper") {
		t.Errorf("the watch printed %q, want a ZooKeeper controller", first.Text())
	}
	cancel()
	_ = watching.Wait()
}

// readWithDigest makes a copy of Kafka's znodes that only one user may read.
func (s zooKeeperSecrets) readWithDigest(t *testing.T, c *cluster.Cluster) {
	conn, _, err := client.Connect([]string{c.ZooKeeper()}, 10*time.Second, client.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.AddAuth("digest", []byte("ops:secret")); err != nil {
		t.Fatal(err)
	}
	hidden := client.DigestACL(client.PermAll, "ops", "secret")
	for _, node := range []string{"", "/controller", "/controller_epoch", "/brokers", "/brokers/ids", "/cluster", "/cluster/id"} {
		var content []byte
		if node != "" {
			if content, _, err = conn.Get(node); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := conn.Create("/hidden"+node, content, 0, hidden); err != nil {
			t.Fatal(err)
		}
	}
	before, err := zk.Controller(t.Context(), c.ZooKeeper())
	if err != nil {
		t.Fatal(err)
	}
	connect := "/hidden"
	for name, try := range map[string]struct {
		address string
		options []zk.Option
		ok      bool
	}{
		"the user":          {c.ZooKeeper(), []zk.Option{zk.Digest("ops", "secret")}, true},
		"the user, and TLS": {c.ZooKeeperTLS(), []zk.Option{zk.TLS(s.config), zk.Digest("ops", "secret")}, true},
		"wrong password":    {c.ZooKeeper(), []zk.Option{zk.Digest("ops", "another")}, false},
		"nobody":            {c.ZooKeeper(), nil, false},
		"nobody, and TLS":   {c.ZooKeeperTLS(), []zk.Option{zk.TLS(s.config)}, false},
	} {
		answer, err := zk.Controller(t.Context(), try.address+connect, try.options...)
		problem, _ := errors.AsType[inspect.Problem](err)
		if try.ok && (err != nil || *answer.Data.Node != *before.Data.Node) || !try.ok && problem.Code != inspect.CodeNotAuthorized {
			t.Errorf("%s: got %v, %+v; want access: %t", name, err, answer, try.ok)
		}
	}

	g := harness.BuildGroupctl(t, c)
	command := exec.CommandContext(t.Context(), g.Path, "cluster", "controller", "--zookeeper", c.ZooKeeper()+connect, "--user", "ops")
	command.Env = append(os.Environ(), "GROUPCTL_PASSWORD=secret")
	if out, err := command.CombinedOutput(); err != nil || !strings.Contains(string(out), "zookeeper") || !strings.Contains(string(out), "use --tls") {
		t.Errorf("got %v, %s; want the controller and the advice to use --tls", err, out)
	}
	if out, err := exec.CommandContext(t.Context(), g.Path, "cluster", "controller", "--zookeeper", c.ZooKeeper()+connect).CombinedOutput(); exitOf(err) != 1 || !strings.Contains(string(out), "READ") {
		t.Errorf("got %v, %s; want exit code 1 and the missing READ", err, out)
	}
}

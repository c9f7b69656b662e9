package features

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/sockstest"
)

// privateName is a host name that no DNS server resolves (RFC 6761).
func privateName(node int32) string { return fmt.Sprintf("kafka-%d.invalid", node) }

// startPrivate starts brokers that advertise private names: in plaintext on port 9092, and with TLS and SASL on
// port 9093. Only the proxy resolves them, and those of the controllers on port 9094.
func startPrivate(t *testing.T, authority *kafkatest.Authority) (*cluster.Cluster, *sockstest.Proxy) {
	t.Helper()
	options := []cluster.Option{
		cluster.WithPatience(), // which also keeps a killed broker listed
		cluster.WithControllersPublished(),
		cluster.WithListeners(cluster.Listener{Name: "BOTH", Protocol: "SASL_SSL"}),
		cluster.WithProperty("offsets.topic.num.partitions", "3"),
		cluster.WithProperty("ssl.keystore.type", "PEM"),
		cluster.WithProperty("sasl.enabled.mechanisms", "PLAIN"),
		cluster.WithProperty("listener.name.both.plain.sasl.jaas.config", `org.apache.kafka.common.security.plain.PlainLoginModule required user_ops="secret";`),
	}
	for node := int32(1); node <= 3; node++ {
		certificate, key := authority.Issue(t, "broker", privateName(node))
		options = append(options,
			cluster.WithNodeProperty(node, "advertised.listeners", fmt.Sprintf("EXTERNAL://%s:9092,BOTH://%[1]s:9093,INTERNAL://kafka-%d:19093", privateName(node), node)),
			cluster.WithNodeProperty(node, "ssl.keystore.certificate.chain", string(certificate)),
			cluster.WithNodeProperty(node, "ssl.keystore.key", string(key)))
	}
	c := cluster.Start(t, options...)
	proxy := &sockstest.Proxy{Hosts: map[string]string{}, Login: "ops:hunter2"}
	for i, node := range c.NodeIDs() {
		proxy.Hosts[privateName(node)+":9092"] = c.Seeds()[i]
		proxy.Hosts[privateName(node)+":9093"] = c.ListenerSeeds("BOTH")[i]
		proxy.Hosts[privateName(node)+":9094"] = c.ListenerSeeds("CONTROLLER")[i]
	}
	return c, proxy
}

func TestProxyReachesAPrivateCluster(t *testing.T) {
	cluster.Full(t) // it needs its own cluster
	t.Parallel()
	authority := kafkatest.NewAuthority(t)
	c, proxy := startPrivate(t, authority)
	resolving := func(ctx context.Context, network, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, proxy.Hosts[address])
	}
	client := harness.NewClient(t, c, kgo.SeedBrokers(privateName(1)+":9092"), kgo.Dialer(resolving))
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 3, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	harness.WaitForTopic(t, c, "orders")
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	ca, password := filepath.Join(folder, "ca.pem"), filepath.Join(folder, "password")
	for path, content := range map[string][]byte{ca: authority.PEM, password: []byte("secret")} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	g := harness.BuildGroupctl(t, c)
	proxyAddress := kafkatest.Listen(t, proxy.Serve)
	plaintext := []string{"--proxy", "socks5://ops:hunter2@" + proxyAddress, "-b", privateName(1) + ":9092"}
	secured := append(plaintext[:2:2], "-b", privateName(1)+":9093", "--tls", "--tls-ca", ca, "--sasl", "plain", "--user", "ops", "--password-file", password)
	// succeed retries, because a busy machine can be slow to respond.
	succeed := func(connection []string, command, want string) {
		t.Helper()
		harness.Eventually(t, command+" prints "+want, func() (bool, string) {
			out, err := g.Try(t, slices.Concat(connection, strings.Fields(command))...)
			if strings.Contains(out, "hunter2") {
				t.Errorf("%s: got %q, want no password", command, out)
			}
			return err == nil && strings.Contains(out, want), fmt.Sprint(err, out)
		})
	}
	succeed(plaintext, "group reset readers --topic orders --to start --execute --save "+filepath.Join(folder, "undo.json"), "--proxy=socks5://ops:xxxxx@"+proxyAddress)
	for _, connection := range [][]string{plaintext, secured} {
		succeed(connection, "cluster brokers", privateName(3))
		succeed(connection, "cluster controller", "kraft")
		succeed(connection, "group list --lag", "readers")
		succeed(connection, "offsets dump readers", "orders")
	}
	succeed(plaintext, "watch elections --for 3s --controllers "+privateName(2)+":9094", "controller")
	if got := proxy.Requested(); !slices.Contains(got, privateName(2)+":9094") || !slices.Contains(got, privateName(3)+":9093") {
		t.Errorf("got requests for %q, want a controller and every broker", got)
	}

	if err := c.Kill(t.Context(), 3); err != nil {
		t.Fatal(err)
	}
	result := g.Run(t, 5, nil, append(secured, "cluster", "brokers")...)
	blamesBroker := func(p inspect.Problem) bool {
		return p.Target == "broker 3" && strings.Contains(p.Message, "the proxy at "+proxyAddress+" cannot reach "+privateName(3)+":9093")
	}
	if !slices.ContainsFunc(result.Errors, blamesBroker) {
		t.Errorf("got the errors %v, want one that says that the proxy cannot reach broker 3", result.Errors)
	}
}

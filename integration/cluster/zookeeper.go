package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/moby/api/types/container"
	dockernetwork "github.com/moby/moby/api/types/network"
	"github.com/testcontainers/testcontainers-go"
)

// ZooKeeperVersion is the last version of Kafka that runs with ZooKeeper.
const ZooKeeperVersion = "3.9.2"

const (
	zooKeeperName = "zookeeper"
	zooKeeperPort = 2181
	// zooKeeperTLSPort is ZooKeeper's secureClientPort.
	zooKeeperTLSPort = 2182
	zooKeeperDir     = "/tmp/groupkit/"
	// zooKeeperScript uses only what the official image and that of package image have in common.
	zooKeeperScript = `exec /opt/kafka/bin/kafka-run-class.sh org.apache.zookeeper.server.ZooKeeperServerMain ` + zooKeeperDir + `zookeeper.properties`
)

// ZooKeeperTLS holds ZooKeeper's TLS credentials.
type ZooKeeperTLS struct {
	// Certificate and Key (PKCS #8) are the server's, and Authorities are the CAs of its clients,
	// all in PEM.
	Certificate, Key, Authorities []byte
}

// WithZooKeeperTLS adds a TLS port to ZooKeeper, which requires a client certificate. The brokers
// keep using the plaintext port.
func WithZooKeeperTLS(secrets ZooKeeperTLS) Option {
	return func(c *config) { c.zookeeperTLS = &secrets }
}

// ZooKeeper returns ZooKeeper's host:port, or "" for a KRaft cluster.
func (c *Cluster) ZooKeeper() string { return c.zookeeper.plain }

// ZooKeeperTLS returns ZooKeeper's TLS address, or "" without [WithZooKeeperTLS].
func (c *Cluster) ZooKeeperTLS() string { return c.zookeeper.secured }

// zooKeeperAddresses are ZooKeeper's client addresses. Each is empty if it does not exist.
type zooKeeperAddresses struct{ plain, secured string }

// zooKeeperIP returns the address of node 0, which is otherwise unused.
func zooKeeperIP(subnet netip.Prefix) netip.Addr { return address(subnet, firstNode) }

// startZooKeeper starts a single server and returns its addresses. Its data lasts as long as the
// cluster.
func (e *engine) startZooKeeper(ctx context.Context, spec nodeSpec) (zooKeeperAddresses, error) {
	var err error
	for range attempts {
		inside := []int{zooKeeperPort}
		if spec.config.zookeeperTLS != nil {
			inside = append(inside, zooKeeperTLSPort)
		}
		addresses := make([]string, 2)
		bindings := dockernetwork.PortMap{}
		for i, port := range inside {
			var chosen int
			if chosen, err = freePort(); err != nil {
				break
			}
			addresses[i] = net.JoinHostPort(e.host, strconv.Itoa(chosen))
			bindings[dockernetwork.MustParsePort(fmt.Sprintf("%d/tcp", port))] = []dockernetwork.PortBinding{{HostIP: publishOn(e.host), HostPort: strconv.Itoa(chosen)}}
		}
		if err != nil {
			break
		}
		if err = e.tryZooKeeper(ctx, spec, bindings); err == nil {
			return zooKeeperAddresses{addresses[0], addresses[1]}, nil
		}
		if !portTaken(err) {
			break
		}
	}
	return zooKeeperAddresses{}, fmt.Errorf("start ZooKeeper: %w", err)
}

// zooKeeperFiles returns its configuration and the files that this refers to.
func (c *config) zooKeeperFiles() []testcontainers.ContainerFile {
	properties := map[string]string{
		"dataDir":                "/tmp/zookeeper",
		"clientPort":             strconv.Itoa(zooKeeperPort),
		"admin.enableServer":     "false",
		"4lw.commands.whitelist": "srvr,dump",
	}
	files := map[string]string{}
	if secrets := c.zookeeperTLS; secrets != nil {
		maps.Copy(properties, map[string]string{
			"secureClientPort":        strconv.Itoa(zooKeeperTLSPort),
			"serverCnxnFactory":       "org.apache.zookeeper.server.NettyServerCnxnFactory",
			"ssl.keyStore.location":   zooKeeperDir + "keystore.pem",
			"ssl.trustStore.location": zooKeeperDir + "truststore.pem",
			"ssl.clientAuth":          "need",
		})
		files["keystore.pem"] = string(secrets.Key) + string(secrets.Certificate)
		files["truststore.pem"] = string(secrets.Authorities)
	}
	files["zookeeper.properties"] = formatProperties(properties)
	var all []testcontainers.ContainerFile
	for _, name := range slices.Sorted(maps.Keys(files)) {
		all = append(all, testcontainers.ContainerFile{Reader: strings.NewReader(files[name]), ContainerFilePath: zooKeeperDir + name, FileMode: 0o644})
	}
	return all
}

func (e *engine) tryZooKeeper(ctx context.Context, spec nodeSpec, bindings dockernetwork.PortMap) error {
	var published []string
	for port := range bindings {
		published = append(published, port.String())
	}
	started, err := testcontainers.Run(ctx, spec.image,
		testcontainers.WithName(spec.cluster+"-zookeeper"),
		testcontainers.WithLabels(maps.Clone(spec.labels)),
		testcontainers.WithEntrypoint("/bin/sh", "-c", zooKeeperScript),
		testcontainers.WithEnv(map[string]string{
			"KAFKA_HEAP_OPTS":            "-Xmx128m",
			"KAFKA_JVM_PERFORMANCE_OPTS": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1",
		}),
		testcontainers.WithFiles(spec.config.zooKeeperFiles()...),
		testcontainers.WithExposedPorts(published...),
		testcontainers.WithConfigModifier(func(config *container.Config) { config.Hostname = zooKeeperName }),
		testcontainers.WithHostConfigModifier(func(config *container.HostConfig) {
			config.NetworkMode = container.NetworkMode(spec.cluster)
			config.PortBindings = bindings
		}),
		testcontainers.CustomizeRequestOption(func(request *testcontainers.GenericContainerRequest) error {
			request.Networks = []string{spec.cluster}
			return nil
		}),
		testcontainers.WithEndpointSettingsModifier(func(settings map[string]*dockernetwork.EndpointSettings) {
			settings[spec.cluster] = &dockernetwork.EndpointSettings{
				IPAMConfig: &dockernetwork.EndpointIPAMConfig{IPv4Address: zooKeeperIP(spec.subnet)},
				Aliases:    []string{zooKeeperName},
			}
		}),
	)
	if err != nil && started != nil && started.GetContainerID() != "" {
		err = errors.Join(err, e.removeContainer(context.WithoutCancel(ctx), started.GetContainerID()))
	}
	return err
}

// waitKilledUnregistered waits for every killed broker, because one of them may still be the controller.
// A start during that controller's failover is the suspected reason why a Kafka 2.8 broker can stay out of the ISR.
func (c *Cluster) waitKilledUnregistered(ctx context.Context) error {
	for _, id := range c.NodeIDs() {
		n, err := c.node(id)
		if err != nil {
			return err
		}
		if err := c.waitUnregistered(ctx, n); err != nil {
			return fmt.Errorf("killed node %d: %w", id, err)
		}
	}
	return nil
}

// waitUnregistered waits until no ZooKeeper session holds a killed broker's ID. A broker that starts
// earlier exits with a NodeExistsException. For any other node, it returns at once.
func (c *Cluster) waitUnregistered(ctx context.Context, n node) error {
	runsKRaft := c.ZooKeeper() == "" || n.properties["process.roles"] != ""
	if runsKRaft || !n.wasKilled {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	registration := fmt.Sprintf("/brokers/ids/%d\n", n.id) // possibly below a chroot
	return poll(ctx, "wait for its ZooKeeper session to end", func(ctx context.Context) error {
		znodes, err := ephemeralZnodes(ctx, c.ZooKeeper())
		if err != nil {
			return err
		}
		if strings.Contains(znodes, registration) {
			return errors.New("the broker is still registered")
		}
		return nil
	})
}

// ephemeralZnodes returns text with a line for each ephemeral znode. It uses ZooKeeper's dump command,
// which needs no session and ignores ACLs.
func ephemeralZnodes(ctx context.Context, address string) (string, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	unblock := context.AfterFunc(ctx, func() { conn.Close() })
	defer unblock()
	if _, err := io.WriteString(conn, "dump"); err != nil {
		return "", err
	}
	response, err := io.ReadAll(conn)
	if err != nil {
		return "", err
	}
	_, znodes, found := strings.Cut(string(response), "ephemeral nodes dump:")
	if !found {
		return "", fmt.Errorf("unexpected response to the dump command: %q", response)
	}
	return znodes, nil
}

// zooKeeperConfig converts a node's KRaft properties into those of a ZooKeeper-based broker.
func zooKeeperConfig(id int32, properties map[string]string) {
	for _, key := range []string{"node.id", "process.roles", "controller.quorum.voters", "controller.listener.names", "controller.quorum.fetch.timeout.ms"} {
		delete(properties, key)
	}
	properties["broker.id"] = strconv.Itoa(int(id))
	properties["listeners"] = fmt.Sprintf("EXTERNAL://:%d,INTERNAL://:%d", externalPort, internalPort)
	properties["listener.security.protocol.map"] = "EXTERNAL:PLAINTEXT,INTERNAL:PLAINTEXT"
	properties["zookeeper.connect"] = fmt.Sprintf("%s:%d", zooKeeperName, zooKeeperPort)
	properties["zookeeper.session.timeout.ms"] = "6000"
	properties["zookeeper.connection.timeout.ms"] = "60000"
}

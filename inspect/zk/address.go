package zk

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"unicode"
)

// defaultPort is ZooKeeper's default client port.
const defaultPort = "2181"

// parseConnect parses Kafka's zookeeper.connect format: comma-separated
// host:port pairs, followed by an optional chroot path.
func parseConnect(connect string) (servers []string, chroot string, err error) {
	hosts, path, _ := strings.Cut(connect, "/")
	if path = strings.TrimRight(path, "/"); path != "" {
		chroot = "/" + path
		parts := strings.Split(path, "/")
		if slices.Contains(parts, "") || slices.Contains(parts, ".") || slices.Contains(parts, "..") || strings.ContainsAny(path, "\x00 ,") {
			return nil, "", fmt.Errorf("%q is not a valid ZooKeeper path", chroot)
		}
	}
	for host := range strings.SplitSeq(hosts, ",") {
		host = strings.TrimSpace(host)
		if host == "" {
			continue
		}
		if _, _, err := net.SplitHostPort(host); err != nil {
			host = net.JoinHostPort(strings.Trim(host, "[]"), defaultPort)
		}
		name, port, err := net.SplitHostPort(host)
		if err != nil || name == "" || port == "" || strings.Contains(name, "@") || strings.ContainsFunc(name, unicode.IsSpace) {
			return nil, "", fmt.Errorf("%q is not a valid ZooKeeper address; use host:port", host)
		}
		servers = append(servers, host)
	}
	if len(servers) == 0 {
		return nil, "", fmt.Errorf("%q names no ZooKeeper server; use host:port[,host:port...][/chroot]", connect)
	}
	return servers, chroot, nil
}

// roundRobin is a zk.HostProvider that leaves DNS lookups to the dialer, so
// that they respect the context.
type roundRobin struct {
	servers []string
	next    int
	tried   int
}

func (r *roundRobin) Init(servers []string) error {
	r.servers = servers
	return nil
}

func (r *roundRobin) Len() int { return len(r.servers) }

// Next returns the next server, and whether all have been tried since the last
// connection.
func (r *roundRobin) Next() (server string, allTried bool) {
	server = r.servers[r.next%len(r.servers)]
	r.next++
	r.tried++
	if r.tried > len(r.servers) {
		r.tried = 1
		return server, true
	}
	return server, false
}

func (r *roundRobin) Connected() { r.tried = 0 }

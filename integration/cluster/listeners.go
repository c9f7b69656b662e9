package cluster

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// A Listener is an additional broker listener, such as one with TLS or SASL; see [WithListeners].
type Listener struct {
	// Name is uppercase, such as "LOGIN".
	Name string
	// Protocol is Kafka's security protocol: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL.
	Protocol string
}

// WithListeners adds published listeners to each node. Each has the same port inside and outside
// the container, so in a single-node cluster Kafka's tools reach it at the same address through
// [Cluster.Exec]. Set certificates and users with [WithProperty].
//
// The plaintext listener stays open. With an authorizer, User:ANONYMOUS must be in super.users, or
// the cluster never becomes ready.
func WithListeners(listeners ...Listener) Option {
	return func(c *config) { c.listeners = append(c.listeners, listeners...) }
}

// controllerListener is the listener of the KRaft quorum.
const controllerListener = "CONTROLLER"

// WithControllersPublished publishes the controller listener, as "CONTROLLER" for
// [Cluster.ListenerSeeds]. Controllers do not advertise that address.
func WithControllersPublished() Option {
	return func(c *config) { c.controllers = true }
}

// ListenerSeeds returns the addresses of one listener on all nodes, in ID order. It returns none
// for an unknown listener.
func (c *Cluster) ListenerSeeds(name string) []string {
	var seeds []string
	for _, id := range c.NodeIDs() {
		if n, err := c.node(id); err == nil && n.listeners[name] != "" {
			seeds = append(seeds, n.listeners[name])
		}
	}
	return seeds
}

func checkListeners(listeners []Listener) (errs []error) {
	names := []string{"EXTERNAL", "INTERNAL", "CONTROLLER"}
	for _, l := range listeners {
		if l.Name == "" || l.Name != strings.ToUpper(l.Name) || slices.Contains(names, l.Name) {
			errs = append(errs, fmt.Errorf("WithListeners: invalid name %q: use a unique uppercase name", l.Name))
		}
		names = append(names, l.Name)
	}
	return errs
}

// ports are the published ports of a node.
type ports struct {
	external  int
	listeners map[string]int
}

// freePorts chooses the ports of a node.
func (c *config) freePorts() (ports, error) {
	p := ports{listeners: map[string]int{}}
	taken := map[int]bool{0: true}
	next := func() (port int, err error) {
		for taken[port] && err == nil {
			port, err = freePort()
		}
		taken[port] = true
		return port, err
	}
	var err error
	if p.external, err = next(); err != nil {
		return p, err
	}
	if c.controllers {
		if p.listeners[controllerListener], err = next(); err != nil {
			return p, err
		}
	}
	for _, l := range c.listeners {
		if p.listeners[l.Name], err = next(); err != nil {
			return p, err
		}
	}
	return p, nil
}

// addresses returns the address of each listener on host.
func (p ports) addresses(host string) map[string]string {
	addresses := make(map[string]string, len(p.listeners))
	for name, port := range p.listeners {
		addresses[name] = net.JoinHostPort(host, strconv.Itoa(port))
	}
	return addresses
}

// published maps each published port to its container port.
func (c *config) published(p ports) map[int]int {
	published := map[int]int{p.external: externalPort}
	if c.controllers {
		published[p.listeners[controllerListener]] = controllerPort
	}
	for _, l := range c.listeners {
		published[p.listeners[l.Name]] = p.listeners[l.Name]
	}
	return published
}

// addListeners adds the extra listeners to a node's properties, with the advertised addresses.
func (c *config) addListeners(properties, advertised map[string]string) {
	for _, l := range c.listeners {
		_, port, _ := net.SplitHostPort(advertised[l.Name]) // ports.addresses joined it
		properties["listeners"] += fmt.Sprintf(",%s://:%s", l.Name, port)
		properties["advertised.listeners"] += fmt.Sprintf(",%s://%s", l.Name, advertised[l.Name])
		properties["listener.security.protocol.map"] += fmt.Sprintf(",%s:%s", l.Name, l.Protocol)
	}
}

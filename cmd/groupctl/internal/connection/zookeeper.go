package connection

import (
	"github.com/groupkit/groupkit/cmd/groupctl/internal/clientfile"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/inspect/zk"
	"github.com/groupkit/groupkit/internal/kgox"
)

// ZooKeeperOptions converts the proxy, TLS and user flags to options for a ZooKeeper connection. It rejects
// --config, which describes only broker connections.
func (c *Connector) ZooKeeperOptions() ([]zk.Option, error) {
	f := &c.security
	switch {
	case f.config != "":
		return nil, exit.Usagef("--config is for the brokers; with --zookeeper, use --tls, --tls-ca, --tls-cert and --tls-key")
	case f.mechanism != "", f.token != (tokenFlags{}):
		return nil, exit.Usagef("SASL with ZooKeeper is not supported, and Kafka's znodes are readable without it; for digest authentication, use --user without --sasl")
	}
	config := clientfile.Config{}
	if err := c.applyTLS(&config); err != nil {
		return nil, err
	}
	dial, err := c.Dialer(kgox.DialTimeout)
	if err != nil {
		return nil, err
	}
	options := []zk.Option{zk.Dialer(dial)}
	if config.TLS {
		secured, err := newTLSSource(config, c.warnOfRenewal)
		if err != nil {
			return nil, exit.Usagef("%v", err)
		}
		options = append(options, zk.TLS(secured()))
	}
	if f.user == "" && f.passwordFile == "" {
		return options, nil
	}
	config.Mechanism = "digest"
	if err := c.applyLogin(&config); err != nil {
		return nil, err
	}
	if !config.TLS {
		c.warnOfPassword("use --tls")
	}
	return append(options, zk.Digest(config.User, config.Password)), nil
}

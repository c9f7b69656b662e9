package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/clientfile"
)

// What kgo allows for requests that are late.
const (
	leastPatience = 100 * time.Millisecond
	mostPatience  = 15 * time.Minute
)

// connect checks the flags and makes a client.
func (s *session) connect(ctx context.Context) (*kgo.Client, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	config, err := s.clientConfig()
	if err != nil {
		return nil, err
	}
	bootstrap := s.bootstrap
	if bootstrap == "" || config.Brokers != "" && s.sources["config"] > s.sources["bootstrap-server"] {
		bootstrap = config.Brokers
	}
	seeds, err := addresses(strings.Split(bootstrap, ","))
	if err != nil && bootstrap == config.Brokers {
		return nil, &usageError{"bootstrap.servers in the client configuration has an entry that is not host:port; check that line, and whether it ends in a backslash"}
	}
	if err != nil {
		return nil, err
	}
	if len(seeds) == 0 {
		return nil, &usageError{"no bootstrap broker; pass -b host:port or set " + bootstrapVariable}
	}
	return s.clientFor(ctx, config, seeds)
}

// connectTo makes a client of other addresses, with the same security.
func (s *session) connectTo(ctx context.Context, named string) (*kgo.Client, error) {
	config, err := s.clientConfig()
	if err != nil {
		return nil, err
	}
	seeds, err := addresses(strings.Split(named, ","))
	if err != nil {
		return nil, err
	}
	if len(seeds) == 0 {
		return nil, &usageError{fmt.Sprintf("%q contains no address; use host:port", named)}
	}
	return s.clientFor(ctx, config, seeds)
}

// clientFor makes a client. It dials only if the brokers have to say how they read a password.
func (s *session) clientFor(ctx context.Context, config clientfile.Config, seeds []string) (*kgo.Client, error) {
	switch {
	case config.Mechanism == "PLAIN" && !config.TLS:
		s.warnOfPassword("use --tls, or scram-sha-512")
	case !config.TLS && (config.Mechanism == "OAUTHBEARER" || config.Mechanism == "AWS_MSK_IAM"):
		s.warn("the token is sent unencrypted, so anyone who intercepts it can authenticate with it; use --tls")
	}
	if config.Mechanism == "OAUTHBEARER" && strings.HasPrefix(config.OAuth.Endpoint, "http:") {
		s.warn("the client secret is sent unencrypted to the token endpoint; use https")
	}
	client, err := s.newClient(ctx, config, seeds)
	if err != nil || config.AsKafkaReads == nil {
		return client, err
	}
	within, cancel := context.WithTimeout(ctx, s.patience())
	defer cancel()
	if err := client.Ping(within); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		return client, nil
	}
	// Kafka's tools send other letters, which is what the brokers may have.
	client.Close()
	config.Credentials = *config.AsKafkaReads
	s.hint = `the user or password has non-ASCII characters, which depend on the encoding of the client configuration; write them as \u escapes, such as \u00e4 for ä`
	return s.newClient(ctx, config, seeds)
}

// patience is how long one broker may take. One that is gone or hangs may cost a third of
// the time, so that there is some left to ask another. Inspectors give a question as much at
// first: a client that tries for longer does not get to say why it fails.
func (s *session) patience() time.Duration {
	return min(max(s.timeout/3, leastPatience), mostPatience)
}

func (s *session) newClient(ctx context.Context, config clientfile.Config, seeds []string) (*kgo.Client, error) {
	var options []kgo.Opt
	if config.TLS {
		secured, err := tlsConfig(config)
		if err != nil {
			return nil, &usageError{err.Error()}
		}
		options = append(options, kgo.DialTLSConfig(secured))
	}
	if config.Mechanism != "" {
		mechanism, err := s.mechanism(ctx, config, seeds[0])
		if err != nil {
			return nil, err
		}
		options = append(options, kgo.SASL(mechanism))
	}
	if s.dial != nil {
		options = append(options, kgo.Dialer(s.dial))
	}
	patience := s.patience()
	client, err := kgo.NewClient(append(options,
		kgo.SeedBrokers(seeds...),
		kgo.ClientID("groupctl"),
		kgo.DialTimeout(patience),
		kgo.RequestTimeoutOverhead(patience),
		kgo.RetryTimeout(patience),
		kgo.RequestRetries(4),
		kgo.DisableClientMetrics(),
	)...)
	if err != nil {
		return nil, &usageError{fmt.Sprintf("cannot create a client for %q: %v", strings.Join(seeds, ","), err)}
	}
	return client, nil
}

// warnOfPassword says that a password is not protected, and what would.
func (s *session) warnOfPassword(remedy string) {
	fmt.Fprintf(s.stderr, "groupctl: warning: the password is sent unencrypted; %s\n", remedy)
}

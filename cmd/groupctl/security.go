package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/clientfile"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
)

const (
	configVariable   = "GROUPCTL_CONFIG"
	passwordVariable = "GROUPCTL_PASSWORD"
)

// securityFlags say how to be let in by the brokers.
type securityFlags struct {
	config          string
	tls             bool
	ca, cert, key   string
	mechanism, user string
	passwordFile    string
	token           tokenFlags
}

func (f *securityFlags) addTo(command *cobra.Command) {
	flags := command.PersistentFlags()
	flags.StringVar(&f.config, "config", "", "client properties file, as for --command-config in Kafka's tools (default: the environment variable "+configVariable+")")
	flags.BoolVar(&f.tls, "tls", false, "connect with TLS")
	flags.StringVar(&f.ca, "tls-ca", "", "with --tls: PEM file of trusted CA certificates (default: the system's)")
	flags.StringVar(&f.cert, "tls-cert", "", "with --tls and --tls-key: PEM file of the client certificate")
	flags.StringVar(&f.key, "tls-key", "", "PEM file of the private key for --tls-cert")
	flags.StringVar(&f.mechanism, "sasl", "", "SASL mechanism: "+mechanisms()+"; PLAIN and SCRAM need --user")
	flags.StringVar(&f.user, "user", "", "the user name, with --sasl or --zookeeper")
	flags.StringVar(&f.passwordFile, "password-file", "", "file that contains the password (default: the environment variable "+passwordVariable+")")
	f.token.addTo(flags)
}

// clientConfig is how to reach the brokers, from the file and the flags. Flags win over
// the file; of what belongs together (TLS, or the login) the flags replace all.
func (s *session) clientConfig() (clientfile.Config, error) {
	f := &s.security
	var c clientfile.Config
	if path := f.config; path != "" {
		var err error
		if c, err = clientfile.Read(path, s.getenv); err != nil {
			return c, &usageError{fmt.Sprintf("invalid client configuration: %v", err)}
		}
		for _, warning := range c.Warnings {
			s.warn(path + ": " + warning)
		}
	}
	if err := f.addTLS(&c); err != nil {
		return c, err
	}
	return c, s.login(&c)
}

// addTLS takes over the flags of TLS.
func (f *securityFlags) addTLS(c *clientfile.Config) error {
	if f.ca != "" || f.cert != "" || f.key != "" {
		if !f.tls && !c.TLS {
			return &usageError{"--tls-ca, --tls-cert and --tls-key need --tls; add it"}
		}
	}
	if (f.cert == "") != (f.key == "") {
		return &usageError{"--tls-cert and --tls-key must be used together; pass both or neither"}
	}
	c.TLS = c.TLS || f.tls
	for _, given := range []struct {
		flag, file string
		into       *[]byte
	}{{"--tls-ca", f.ca, &c.CA}, {"--tls-cert", f.cert, &c.Certificate}, {"--tls-key", f.key, &c.Key}} {
		if given.file == "" {
			continue
		}
		text, err := textfile.Read(given.file)
		if err != nil {
			return &usageError{fmt.Sprintf("cannot read %s: %v; use a PEM file", given.flag, err)}
		}
		*given.into = clientfile.NormalPEM(text)
	}
	return nil
}

func tlsConfig(c clientfile.Config) (*tls.Config, error) {
	config := &tls.Config{MinVersion: max(c.MinTLS, tls.VersionTLS12), MaxVersion: c.MaxTLS, CipherSuites: c.CipherSuites}
	if len(c.CA) > 0 {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(c.CA) {
			return nil, errors.New("the CA file has no PEM certificate; check --tls-ca, or ssl.truststore in the client configuration")
		}
	}
	if len(c.Certificate) > 0 {
		pair, err := tls.X509KeyPair(c.Certificate, c.Key)
		if err != nil {
			return nil, fmt.Errorf("invalid client certificate or key: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	if c.AnyHost {
		// The chain is verified all the same; only the name of the host is not.
		config.InsecureSkipVerify = true
		config.VerifyConnection = func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) == 0 {
				return errors.New("the broker sent no certificate")
			}
			options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
			for _, certificate := range state.PeerCertificates[1:] {
				options.Intermediates.AddCert(certificate)
			}
			_, err := state.PeerCertificates[0].Verify(options)
			return err
		}
	}
	return config, nil
}

package connection

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/clientfile"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
)

const (
	configVariable   = "GROUPCTL_CONFIG"
	passwordVariable = "GROUPCTL_PASSWORD"
)

// securityFlags are the TLS and SASL flags.
type securityFlags struct {
	config          string
	tls             bool
	ca, cert, key   string
	mechanism, user string
	passwordFile    string
	token           tokenFlags
}

func (f *securityFlags) addTo(flags *pflag.FlagSet) {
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

// clientConfig reads the file of --config and applies the flags, which take precedence.
func (c *Connector) clientConfig() (clientfile.Config, error) {
	f := &c.security
	var config clientfile.Config
	if path := f.config; path != "" {
		var err error
		if config, err = clientfile.Read(path, c.deps.Getenv); err != nil {
			return config, exit.Usagef("invalid client configuration: %v", err)
		}
		for _, warning := range config.Warnings {
			c.deps.Warn(path + ": " + warning)
		}
	}
	if err := f.applyTLS(&config); err != nil {
		return config, err
	}
	return config, c.applyLogin(&config)
}

// applyTLS overrides the TLS settings of the client configuration with the flags.
func (f *securityFlags) applyTLS(c *clientfile.Config) error {
	if f.ca != "" || f.cert != "" || f.key != "" {
		if !f.tls && !c.TLS {
			return exit.Usagef("--tls-ca, --tls-cert and --tls-key need --tls; add it")
		}
	}
	if (f.cert == "") != (f.key == "") {
		return exit.Usagef("--tls-cert and --tls-key must be used together; pass both or neither")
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
			return exit.Usagef("cannot read %s: %v; use a PEM file", given.flag, err)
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
		// Only host name verification is disabled; the chain is still verified.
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

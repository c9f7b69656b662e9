package connection

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/clientfile"
)

// A tlsSource returns the TLS configuration for a new connection. It is safe for concurrent use.
// With kgo.DialTLSConfig, the trusted certificates could not change.
type tlsSource func() *tls.Config

// newTLSSource checks the certificates, and follows their renewals. report gets the renewals that cannot be used.
func newTLSSource(c clientfile.Config, report func(error)) (tlsSource, error) {
	roots, err := rootsOf(c, report)
	if err != nil {
		return nil, err
	}
	certificates, err := certificatesOf(c, report)
	if err != nil {
		return nil, err
	}
	offer := func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		for _, certificate := range certificates() {
			if request.SupportsCertificate(&certificate) == nil {
				return &certificate, nil
			}
		}
		return new(tls.Certificate), nil // the server may not require one
	}
	return func() *tls.Config {
		config := &tls.Config{
			MinVersion: max(c.MinTLS, tls.VersionTLS12), MaxVersion: c.MaxTLS, CipherSuites: c.CipherSuites,
			RootCAs: roots(), GetClientCertificate: offer,
		}
		if c.AnyHost {
			// Only host name verification is disabled; the chain is still verified.
			config.InsecureSkipVerify = true
			config.VerifyConnection = func(state tls.ConnectionState) error { return verifyChain(state.PeerCertificates, config.RootCAs) }
		}
		return config
	}, nil
}

// rootsOf returns the source of the trusted certificates, which yields nil for the system's.
func rootsOf(c clientfile.Config, report func(error)) (func() *x509.CertPool, error) {
	if len(c.CA) == 0 {
		return func() *x509.CertPool { return nil }, nil
	}
	first, err := parseRoots(c.CA)
	if c.ReadCA == nil {
		return func() *x509.CertPool { return first }, err
	}
	read := func() (*x509.CertPool, error) {
		authorities, err := c.ReadCA()
		if err != nil {
			return nil, err
		}
		return parseRoots(authorities)
	}
	return renewing(first, read, report), err
}

func parseRoots(authorities []byte) (*x509.CertPool, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authorities) {
		return nil, errors.New("the CA file has no PEM certificate; check --tls-ca, or ssl.truststore in the client configuration")
	}
	return roots, nil
}

// certificatesOf returns the source of the client certificates.
func certificatesOf(c clientfile.Config, report func(error)) (func() []tls.Certificate, error) {
	if len(c.KeyPairs) == 0 {
		return func() []tls.Certificate { return nil }, nil
	}
	first, err := parseKeyPairs(c.KeyPairs)
	if c.ReadKeyPairs == nil {
		return func() []tls.Certificate { return first }, err
	}
	read := func() ([]tls.Certificate, error) {
		pairs, err := c.ReadKeyPairs()
		if err != nil {
			return nil, err
		}
		return parseKeyPairs(pairs)
	}
	return renewing(first, read, report), err
}

// parseKeyPairs fails only if no pair is usable, because a store may also hold keys for other purposes.
func parseKeyPairs(pairs []clientfile.KeyPair) ([]tls.Certificate, error) {
	var certificates []tls.Certificate
	failure := errors.New("there is no certificate")
	for _, pair := range pairs {
		certificate, err := tls.X509KeyPair(pair.Chain, pair.Key)
		if err != nil {
			failure = err
			continue
		}
		certificates = append(certificates, certificate)
	}
	if certificates == nil {
		return nil, fmt.Errorf("invalid client certificate or key: %w", failure)
	}
	return certificates, nil
}

func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	if len(chain) == 0 {
		return errors.New("the broker sent no certificate")
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, certificate := range chain[1:] {
		options.Intermediates.AddCert(certificate)
	}
	_, err := chain[0].Verify(options)
	return err
}

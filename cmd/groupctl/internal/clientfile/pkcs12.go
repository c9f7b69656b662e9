package clientfile

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"software.sslmate.com/src/go-pkcs12"
)

// pkcs12Entries is the content of a PKCS #12 store, in which keys and certificates come in any order.
type pkcs12Entries struct {
	keys         []crypto.PrivateKey
	certificates []*x509.Certificate
	trusted      []*x509.Certificate // those that Java has marked as trusted
}

func readPKCS12(content []byte, password string) (store, error) {
	if iterations(content, 0) > maxIterations {
		return store{}, errIterations
	}
	entries, err := decodePKCS12(content, password)
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return store{}, errStorePassword
	}
	if err != nil {
		return store{}, err
	}
	var s store
	for _, certificate := range entries.trusted {
		s.authorities = append(s.authorities, certificateBlock(certificate.Raw)...)
	}
	for _, key := range entries.keys {
		chain := entries.chainOf(key)
		if chain == nil {
			continue
		}
		var pair KeyPair
		if pair.Key, err = keyBlock(key); err != nil {
			return store{}, err
		}
		for _, certificate := range chain {
			pair.Chain = append(pair.Chain, certificateBlock(certificate.Raw)...)
		}
		s.authorities = append(s.authorities, certificateBlock(chain[0].Raw)...)
		s.pairs = append(s.pairs, pair)
	}
	return s, nil
}

func decodePKCS12(content []byte, password string) (pkcs12Entries, error) {
	trusted, err := pkcs12.DecodeTrustStore(content, password)
	if err == nil || errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return pkcs12Entries{trusted: trusted}, err
	}
	// A store without a MAC has no password, and Java ignores the one that is set.
	if trusted, err := pkcs12.DecodeTrustStore(content, ""); err == nil {
		return pkcs12Entries{trusted: trusted}, nil
	}
	// The first call has verified the store's integrity if, and only if, it rejects another password.
	if _, err := pkcs12.DecodeTrustStore(content, password+"?"); errors.Is(err, pkcs12.ErrIncorrectPassword) {
		entries, err := decodeBags(content, password)
		if err == nil || errors.Is(err, errIterations) {
			return entries, err
		}
	}
	// Older tools encrypt with RC2 or 3DES. Package pkcs12 reads those stores if they have one key.
	key, first, others, err := pkcs12.DecodeChain(content, password)
	if err != nil {
		return pkcs12Entries{}, fmt.Errorf("%w; convert it with the keytool -importkeystore of Java 17 or later", err)
	}
	return pkcs12Entries{keys: []crypto.PrivateKey{key}, certificates: append([]*x509.Certificate{first}, others...)}, nil
}

// chainOf returns the certificate of a key, followed by its issuers, or nil if the store has none.
func (e pkcs12Entries) chainOf(key crypto.PrivateKey) (chain []*x509.Certificate) {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil
	}
	isNext := func(c *x509.Certificate) bool {
		if len(chain) == 0 {
			public, ok := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
			return ok && public.Equal(signer.Public())
		}
		return isIssuer(c, chain[len(chain)-1]) && !slices.ContainsFunc(chain, c.Equal)
	}
	candidates := slices.Concat(e.certificates, e.trusted)
	for {
		next := slices.IndexFunc(candidates, isNext)
		if next < 0 {
			return chain
		}
		chain = append(chain, candidates[next])
	}
}

// isIssuer compares names and key IDs, as Java does. The broker verifies the signatures.
func isIssuer(issuer, of *x509.Certificate) bool {
	hasIDs := len(issuer.SubjectKeyId) > 0 && len(of.AuthorityKeyId) > 0
	isOtherKey := hasIDs && !bytes.Equal(issuer.SubjectKeyId, of.AuthorityKeyId)
	return bytes.Equal(issuer.RawSubject, of.RawIssuer) && !isOtherKey
}

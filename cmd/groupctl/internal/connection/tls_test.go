package connection

import (
	"bytes"
	"crypto/tls"
	"os"
	"path/filepath"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/clientfile"
)

func TestStoreWithSeveralKeysOffersTheOneThatTheBrokerAccepts(t *testing.T) {
	path := filepath.Join(t.TempDir(), "client.properties")
	text := "security.protocol=SSL\nssl.keystore.location=../clientfile/testdata/java/several.p12\nssl.keystore.password=changeit"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	config, err := clientfile.Read(path, os.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	source, err := newTLSSource(config, func(err error) { t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	certificates, err := parseKeyPairs(config.KeyPairs)
	if err != nil || len(certificates) != 2 {
		t.Fatalf("got %d certificates and %v, want 2", len(certificates), err)
	}
	for _, want := range certificates {
		got, err := source().GetClientCertificate(&tls.CertificateRequestInfo{
			AcceptableCAs: [][]byte{want.Leaf.RawIssuer}, SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256}, Version: tls.VersionTLS13,
		})
		if err != nil || len(got.Certificate) == 0 || !bytes.Equal(got.Certificate[0], want.Leaf.Raw) {
			t.Errorf("got %v and another certificate or none, want that of %s", err, want.Leaf.Subject)
		}
	}
}

package clientfile

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// keytoolStores makes the stores in testdata/java: a key of "client", an authority that it
// issued its own certificate with, and the certificate alone as what is trusted.
const keytoolStores = `set -e; cd testdata/java; rm -f own.* trusted.*
key() { keytool -genkeypair -alias client -keyalg EC -dname CN=client -validity 36500 -storepass changeit "$@"; }
key -keystore own.p12 -storetype PKCS12
key -keystore own.jks -storetype JKS -keypass other-key
keytool -exportcert -alias client -keystore own.p12 -storepass changeit -file trusted.der
keytool -importcert -noprompt -alias a -file trusted.der -keystore trusted.p12 -storetype PKCS12 -storepass changeit
keytool -importcert -noprompt -alias a -file trusted.der -keystore trusted.jks -storetype JKS -storepass changeit
openssl pkcs12 -in own.p12 -passin pass:changeit -nodes -nocerts | openssl pkcs8 -topk8 -v2 aes-256-cbc -passout pass:changeit -out own.pem
openssl x509 -inform DER -in trusted.der >> own.pem
rm trusted.der`

func TestStoresOfJavaAreRead(t *testing.T) {
	if *askJava {
		if out, err := exec.Command("sh", "-c", keytoolStores).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	const trusted, own = "security.protocol=SSL\nssl.truststore.location=", "security.protocol=SSL\nssl.keystore.location="
	const trustedPassword, ownPassword = "\nssl.truststore.password=changeit", "\nssl.keystore.password=changeit"
	for _, test := range []struct {
		text        string
		trusts, has bool
		refused     string
	}{
		{trusted + "trusted.p12" + trustedPassword, true, false, ""},
		{trusted + "trusted.jks\nssl.truststore.type=JKS" + trustedPassword, true, false, ""},
		{trusted + "trusted.jks", true, false, ""}, // as in Java, where a password is for the check only
		{trusted + "own.p12" + trustedPassword, true, false, ""},
		{trusted + "own.jks" + trustedPassword, true, false, ""},
		{own + "own.p12" + ownPassword, false, true, ""},
		{own + "own.jks" + ownPassword + "\nssl.key.password=other-key", false, true, ""},
		{own + "own.pem\nssl.key.password=changeit", false, true, ""},
		{trusted + "trusted.p12\nssl.truststore.password=hunter2", false, false, "ssl.truststore.location (line 2) names a store that cannot be used: its password"},
		{trusted + "trusted.jks\nssl.truststore.password=hunter2", false, false, "its password is missing or wrong"},
		{own + "own.p12", false, false, "its password is missing or wrong"},
		{own + "own.jks" + ownPassword, false, false, "no private key that ssl.key.password"},
		{own + "trusted.p12" + ownPassword, false, false, "no private key that ssl.key.password"},
		{own + "own.pem", false, false, "its password is missing or wrong"},
		{trusted + "Properties.java", false, false, "it contains no trusted certificate"},
	} {
		c, err := parse([]byte(test.text), "testdata/java", noEnvironment)
		if test.refused != "" {
			if err == nil || !strings.Contains(err.Error(), test.refused) || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%s: %v, not %q", test.text, err, test.refused)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", test.text, err)
			continue
		}
		if trusts := x509.NewCertPool().AppendCertsFromPEM(c.CA); trusts != test.trusts {
			t.Errorf("%s: trusts somebody: %v", test.text, trusts)
		}
		if pair, err := tls.X509KeyPair(c.Certificate, c.Key); (err == nil) != test.has || err == nil && pair.Leaf.Subject.CommonName != "client" {
			t.Errorf("%s: %v", test.text, err)
		}
	}
}

// A store that is empty or cut off is refused: it must not be taken for one that is not given.
func TestDamagedStoresAreRefused(t *testing.T) {
	folder := t.TempDir()
	for _, name := range []string{"trusted.p12", "trusted.jks", "own.p12", "own.jks", "own.pem"} {
		content, err := os.ReadFile(filepath.Join("testdata/java", name))
		if err != nil {
			t.Fatal(err)
		}
		for _, size := range []int{0, 5, len(content) / 8} {
			if err := os.WriteFile(filepath.Join(folder, "store"), content[:size], 0o600); err != nil {
				t.Fatal(err)
			}
			for _, kind := range []string{"truststore", "keystore"} {
				text := "security.protocol=SSL\nssl." + kind + ".location=store\nssl." + kind + ".password=changeit\nssl.key.password=changeit"
				if _, err := parse([]byte(text), folder, noEnvironment); err == nil {
					t.Errorf("%d bytes of %s serve as %s", size, name, kind)
				}
			}
		}
	}
}

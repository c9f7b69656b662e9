package clientfile

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// keytoolStores generates testdata/java: key stores with a self-signed certificate for "client", and
// truststores with only a certificate.
const keytoolStores = `set -e; export LC_ALL=C.UTF-8; cd testdata/java; rm -f own.* trusted.*
key() { keytool -genkeypair -alias client -keyalg EC -dname CN=client -validity 36500 -storepass changeit "$@"; }
key -keystore own.p12 -storetype PKCS12
key -keystore own.jks -storetype JKS -keypass other-key
keytool -exportcert -alias client -keystore own.p12 -storepass changeit -file trusted.der
keytool -importcert -noprompt -alias a -file trusted.der -keystore trusted.p12 -storetype PKCS12 -storepass changeit
keytool -importcert -noprompt -alias a -file trusted.der -keystore trusted.jks -storetype JKS -storepass changeit
keytool -importcert -noprompt -alias a -file trusted.der -keystore trusted.umlaut.jks -storetype JKS -storepass pässword
keytool -importcert -noprompt -alias a -file trusted.der -keystore trusted.open.p12 -storetype PKCS12 -storepass changeit \
	-J-Dkeystore.pkcs12.certProtectionAlgorithm=NONE -J-Dkeystore.pkcs12.macAlgorithm=NONE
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
		wantErr     string
	}{
		{trusted + "trusted.p12" + trustedPassword, true, false, ""},
		{trusted + "trusted.jks\nssl.truststore.type=JKS" + trustedPassword, true, false, ""},
		{trusted + "trusted.jks", true, false, ""}, // as in Java, the password only verifies integrity
		{trusted + "trusted.open.p12" + trustedPassword, true, false, ""},
		{trusted + "trusted.umlaut.jks\nssl.truststore.password=p\\u00e4ssword", true, false, ""},
		{trusted + "trusted.umlaut.jks\nssl.truststore.password=p\\u00f6ssword", false, false, "its password is missing or wrong"},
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
		if test.wantErr != "" {
			if err == nil || !strings.Contains(err.Error(), test.wantErr) || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%s: got %v, want an error with %q and no password", test.text, err, test.wantErr)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: got %v, want no error", test.text, err)
			continue
		}
		if trusts := x509.NewCertPool().AppendCertsFromPEM(c.CA); trusts != test.trusts {
			t.Errorf("%s: has trusted certificates: %v, want %v", test.text, trusts, test.trusts)
		}
		if got := chainsOf(t, c); slices.Equal(got, []string{"client"}) != test.has {
			t.Errorf("%s: got the key pairs %q, want one for client: %v", test.text, got, test.has)
		}
	}
}

// namesIn returns the common names of the certificates in PEM text.
func namesIn(t *testing.T, text []byte) (names []string) {
	t.Helper()
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, certificate.Subject.CommonName)
	}
	return names
}

// chainsOf checks that each key matches its certificate, and returns the names in each chain.
func chainsOf(t *testing.T, c Config) (chains []string) {
	t.Helper()
	for _, pair := range c.KeyPairs {
		if _, err := tls.X509KeyPair(pair.Chain, pair.Key); err != nil {
			t.Error(err)
		}
		chains = append(chains, strings.Join(namesIn(t, pair.Chain), " "))
	}
	return slices.Sorted(slices.Values(chains))
}

// keytoolEntries generates stores with several entries. The key of "first" is signed by "issuer", which is not a
// trusted entry, and "second" is self-signed.
const keytoolEntries = `set -e; cd testdata/java; rm -f several.* legacy.p12
work=$(mktemp -d); kt() { keytool -noprompt "$@"; }
new() { name=$1; shift; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 36500 -subj /CN=$name -keyout $work/$name.key -out $work/$name.crt "$@"; }
new ca; new issuer; new second; new first -CA $work/issuer.crt -CAkey $work/issuer.key
openssl pkcs12 -export -in $work/first.crt -inkey $work/first.key -certfile $work/issuer.crt -name first -password pass:changeit -out $work/first.p12
openssl pkcs12 -export -in $work/second.crt -inkey $work/second.key -name second -password pass:changeit -out $work/second.p12
add() { kt -importkeystore -srckeystore $1 -srcstorepass changeit -destkeystore $2 -deststoretype $3 -deststorepass changeit $4; }
kt -importcert -alias ca -file $work/ca.crt -keystore several.p12 -storetype PKCS12 -storepass changeit
kt -importcert -alias ca -file $work/ca.crt -keystore legacy.p12 -storetype PKCS12 -storepass changeit -J-Dkeystore.pkcs12.legacy
add $work/first.p12 legacy.p12 PKCS12 -J-Dkeystore.pkcs12.legacy
add $work/first.p12 several.p12 PKCS12
add $work/second.p12 several.p12 PKCS12
add several.p12 several.jks JKS
add several.p12 several.jceks JCEKS
rm -r "$work"`

func TestStoresAreSetsOfEntries(t *testing.T) {
	slowtest.SkipIfShort(t)
	if *askJava {
		if out, err := exec.Command("sh", "-c", keytoolEntries).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	read := func(name string) (Config, error) {
		text := "security.protocol=SSL"
		for _, kind := range []string{"truststore", "keystore"} {
			text += "\nssl." + kind + ".location=" + name + "\nssl." + kind + ".password=changeit"
		}
		return parse([]byte(text), "testdata/java", noEnvironment)
	}
	for name, want := range map[string]struct{ trusted, chains []string }{
		"several.p12": {[]string{"ca", "first", "second"}, []string{"first issuer", "second"}},
		"several.jks": {[]string{"ca", "first", "second"}, []string{"first issuer", "second"}},
		"legacy.p12":  {[]string{"first"}, []string{"first issuer"}}, // its marks of trust cannot be read
	} {
		c, err := read(name)
		trusted := slices.Sorted(slices.Values(namesIn(t, c.CA)))
		if chains := chainsOf(t, c); err != nil || !slices.Equal(trusted, want.trusted) || !slices.Equal(chains, want.chains) {
			t.Errorf("%s: got %v, trusted %q and the chains %q, want %q and %q", name, err, trusted, chains, want.trusted, want.chains)
		}
	}
	if _, err := read("several.jceks"); !errors.Is(err, errJCEKS) {
		t.Errorf("got %v, want %v", err, errJCEKS)
	}
}

// An empty or truncated store must not be treated as not configured.
func TestDamagedStoresAreRejected(t *testing.T) {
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
					t.Errorf("%d bytes of %s were accepted as a %s, want an error", size, name, kind)
				}
			}
		}
	}
}

func TestADamagedEncryptedKeyIsAnError(t *testing.T) {
	shortIV, partialBlock := ownKey(t), ownKey(t)
	shortIV.Scheme.Parameters.Cipher.IV = shortIV.Scheme.Parameters.Cipher.IV[1:]
	partialBlock.Data = partialBlock.Data[:75]
	for name, key := range map[string]pbes2Key{"a short IV": shortIV, "a partial block": partialBlock} {
		if _, err := decrypted(encryptedKeyBlock(encodeDER(t, key)), "changeit"); !errors.Is(err, errDamagedKey) {
			t.Errorf("%s: got %v, want %v", name, err, errDamagedKey)
		}
	}
}

func TestAKeyThatWouldTakeTooLongToDecryptIsRejected(t *testing.T) {
	pbkdf2, scrypt := ownKey(t), ownKey(t)
	pbkdf2.Scheme.Parameters.Derivation.Parameters.Cost = big.NewInt(814_827_817)
	scrypt.Scheme.Parameters.Derivation.Parameters.Cost = big.NewInt(1 << 20)
	scrypt.useScrypt(t, big.NewInt(8), big.NewInt(1)) // 1 GiB
	for name, key := range map[string]pbes2Key{"PBKDF2": pbkdf2, "scrypt": scrypt} {
		if _, err := decrypted(encryptedKeyBlock(encodeDER(t, key)), "changeit"); !errors.Is(err, errIterations) {
			t.Errorf("%s: got %v, want %v", name, err, errIterations)
		}
	}
}

func TestAStoreThatWouldTakeTooLongToVerifyIsRejected(t *testing.T) {
	var pfx struct {
		Version int
		Content asn1.RawValue
		MAC     struct {
			Digest     asn1.RawValue
			Salt       []byte
			Iterations int
		}
	}
	if _, err := asn1.Unmarshal(javaFile(t, "own.p12"), &pfx); err != nil {
		t.Fatal(err)
	}
	pfx.MAC.Iterations = maxIterations + 1
	if _, err := readPKCS12(encodeDER(t, pfx), "changeit"); !errors.Is(err, errIterations) {
		t.Errorf("got %v, want %v", err, errIterations)
	}
	pfx.MAC.Iterations = 1
	if got := iterations(encodeDER(t, pfx), 0); got != 10_000 {
		t.Errorf("got %v iterations, want the 10,000 of the nested key", got)
	}
}

func TestAKeyWithOpenSSLsScryptDefaultsIsRead(t *testing.T) {
	key, _, err := pkcs12.Decode(javaFile(t, "own.p12"), "changeit")
	if err != nil {
		t.Fatal(err)
	}
	options := pkcs8.ScryptOpts{SaltSize: 16, CostParameter: 1 << 14, BlockSize: 8, ParallelizationParameter: 1}
	der, err := pkcs8.MarshalPrivateKey(key, []byte("changeit"), &pkcs8.Opts{Cipher: pkcs8.AES256CBC, KDFOpts: options})
	if err != nil {
		t.Fatal(err)
	}
	if text, err := decrypted(encryptedKeyBlock(der), "changeit"); err != nil || !holds(text, "PRIVATE KEY") {
		t.Errorf("got %q, %v, want a key", text, err)
	}
}

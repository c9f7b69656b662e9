package clientfile

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"maps"
	"math/big"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
	"github.com/groupkit/groupkit/internal/testutil/fuzztest"
)

func javaFile(t testing.TB, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("testdata/java", name))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// clientFiles are valid, and have the secret hunter2.
func clientFiles(t testing.TB) []string {
	inline := strings.ReplaceAll(string(javaFile(t, "own.pem")), "\n", " \\\n  ")
	certificate := inline[strings.Index(inline, "-----BEGIN CERTIFICATE"):]
	return []string{
		"# production\nbootstrap.servers=a:9093,b:9093\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n" +
			"sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\\n  username=\"ren\\u00e9\" \\\n  password=\"hunter2\";\n",
		"security.protocol : SSL\nssl.enabled.protocols TLSv1.2\nssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256\nssl.key_password=hunter2\n" +
			"ssl.endpoint.identification.algorithm=\nssl.truststore.certificates=" + certificate + "\n",
		"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=https://login.example/token\n" +
			"config.providers=env\nconfig.providers.env.class=EnvVarConfigProvider\n" +
			"sasl.jaas.config=OAuthBearerLoginModule required clientId='${env:ID}' clientSecret=hunter2 extension_cluster=\"ä\";\n",
	}
}

// Properties that are written again read the same.
func FuzzProperties(f *testing.F) {
	for _, text := range clientFiles(f) {
		f.Add(text)
	}
	f.Add("! note\na\\ b\\:c = \\uD83D\\uDE00\\t\\\\\nempty\n")
	f.Add("ssl.truststore.certificates=" + strings.Repeat(strings.Repeat("A", 64)+" \\\n", 3000)) // a bundle of public CAs
	escape := strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\t", `\t`, "\f", `\f`, " ", `\ `, "=", `\=`, ":", `\:`, "#", `\#`, "!", `\!`).Replace
	f.Fuzz(func(t *testing.T, text string) {
		var want map[string]property
		fuzztest.Bounded(t, len(text), func() { want, _ = parseProperties(text) })
		var written strings.Builder
		for _, key := range slices.Sorted(maps.Keys(want)) {
			fmt.Fprintf(&written, "%s=%s\n", escape(key), escape(want[key].value))
		}
		got, err := parseProperties(written.String())
		if err != nil || !maps.EqualFunc(got, want, func(a, b property) bool { return a.value == b.value }) {
			t.Errorf("got %+v, %v from %q, want %+v", got, err, &written, want)
		}
	})
}

// An entry that is written again reads the same.
func FuzzJAAS(f *testing.F) {
	f.Add(`org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="p\"w;\101\n";`)
	f.Add("ScramLoginModule required /* old */ username='ä' // note\n tokenauth=true ;")
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace
	f.Fuzz(func(t *testing.T, text string) {
		var want login
		var err error
		fuzztest.Bounded(t, len(text), func() { want, err = parseJAAS(text) })
		if err != nil {
			return
		}
		var written strings.Builder
		fmt.Fprintf(&written, `"%s" required`, escape(want.module))
		for _, name := range slices.Sorted(maps.Keys(want.options)) {
			fmt.Fprintf(&written, ` "%s"="%s"`, escape(name), escape(want.options[name]))
		}
		if got, err := parseJAAS(written.String() + ";"); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v from %q, want %+v", got, err, &written, want)
		}
	})
}

func secretEnvironment(string) string { return "hunter2" }

// namesAFile reports whether parsing text could open another file, which a fuzz target must not do.
func namesAFile(text string) bool {
	properties, _ := parseProperties(text)
	for key, p := range properties {
		if strings.HasSuffix(key, ".location") || strings.Contains(p.value, "FileConfigProvider") || strings.Contains(p.value, "DirectoryConfigProvider") {
			return true
		}
	}
	entry, _ := parseJAAS((&reader{properties: properties, getenv: secretEnvironment, files: new(textfile.Rereader)}).get("sasl.jaas.config"))
	return entry.options["ssl.truststore.location"] != ""
}

// Wherever a typo moves a secret, no error or warning shows it.
func FuzzClientFile(f *testing.F) {
	for _, text := range clientFiles(f) {
		if _, err := parse([]byte(text), "", secretEnvironment); err != nil {
			f.Fatalf("got %v for the seed %q, want no error", err, text)
		}
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		if text, _ := textfile.DecodeProperties(content); namesAFile(text) {
			t.Skip("the input names a file")
		}
		fuzztest.Bounded(t, len(content), func() {
			c, err := parse(content, "", secretEnvironment)
			if messages := fmt.Sprint(err, c.Warnings); strings.Contains(messages, "hunter2") {
				t.Errorf("got %s, want no secret", messages)
			}
		})
	})
}

// A block whose line breaks became spaces is restored, whatever text follows it.
func FuzzNormalPEM(f *testing.F) {
	content := javaFile(f, "own.pem")
	key, certificate := pem.Decode(content)
	f.Add(key.Bytes, string(certificate))
	f.Fuzz(func(t *testing.T, body []byte, after string) {
		text := strings.ReplaceAll(string(certificateBlock(body)), "\n", " ") + after
		fuzztest.Bounded(t, len(text), func() {
			if got, _ := pem.Decode(NormalPEM(text)); got == nil || !bytes.Equal(got.Bytes, body) {
				t.Errorf("got %v from %q, want a block of %x", got, text, body)
			}
		})
	})
}

// skipSlow skips an input whose key derivation is allowed, but too slow to fuzz.
func skipSlow(t *testing.T, der []byte) {
	if n := iterations(der, 0); n > 20_000 && n <= maxIterations {
		t.Skipf("the key derivation has %v iterations", n)
	}
}

// fuzzStore checks that a store that is accepted with its password has the content of an undamaged one.
// Without a password nothing verifies the content, so the fuzzer reaches the entries.
func fuzzStore(f *testing.F, read func(content []byte, password string) (store, error), names ...string) {
	var undamaged []store
	for _, name := range names {
		s, err := read(javaFile(f, name), "changeit")
		if err != nil {
			f.Fatalf("got %v for %s, want no error", err, name)
		}
		undamaged = append(undamaged, s)
		f.Add(javaFile(f, name), "changeit")
	}
	f.Fuzz(func(t *testing.T, content []byte, password string) {
		skipSlow(t, content)
		var got store
		var err error
		fuzztest.Bounded(t, len(content)+len(password), func() { got, err = read(content, password) })
		if err == nil && password != "" && !slices.ContainsFunc(undamaged, func(s store) bool { return reflect.DeepEqual(s, got) }) {
			t.Errorf("got %s, want an error or the content of one of %v", got, names)
		}
	})
}

func FuzzJKS(f *testing.F) {
	f.Add(javaFile(f, "own.jks"), "")
	fuzzStore(f, func(content []byte, password string) (store, error) { return readJKS(content, password, "other-key") }, "own.jks", "trusted.jks")
}

func FuzzPKCS12(f *testing.F) {
	key, certificate, err := pkcs12.Decode(javaFile(f, "own.p12"), "changeit")
	if err != nil {
		f.Fatal(err)
	}
	unprotected, err := pkcs12.Passwordless.Encode(key, certificate, nil, "")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(unprotected, "")
	fuzzStore(f, readPKCS12, "own.p12", "trusted.p12", "several.p12")
}

// checkDecryption checks that an EncryptedPrivateKeyInfo gives an error or a valid key.
func checkDecryption(t *testing.T, der []byte) {
	skipSlow(t, der)
	var text []byte
	var err error
	fuzztest.Bounded(t, len(der), func() { text, err = decrypted(encryptedKeyBlock(der), "changeit") })
	if err != nil {
		return
	}
	block, _ := pem.Decode(text)
	if block == nil {
		t.Fatalf("got %q, want a PEM block", text)
	}
	if _, err := x509.ParsePKCS8PrivateKey(block.Bytes); err != nil {
		t.Errorf("got %q (%v), want a valid key", text, err)
	}
}

func encryptedKeyBlock(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: der})
}

func FuzzEncryptedKey(f *testing.F) {
	key, _ := pem.Decode(javaFile(f, "own.pem"))
	f.Add(key.Bytes)
	f.Fuzz(checkDecryption)
}

// pbes2Key is an EncryptedPrivateKeyInfo (RFC 5958) that uses PBES2 (RFC 8018).
type pbes2Key struct {
	Scheme struct {
		ID         asn1.ObjectIdentifier
		Parameters struct {
			Derivation struct {
				ID         asn1.ObjectIdentifier
				Parameters struct {
					Salt []byte
					Cost *big.Int
					// PBKDF2 has a hash function here, and scrypt has a block size and a parallelization.
					Third, Fourth asn1.RawValue `asn1:"optional"`
				}
			}
			Cipher struct {
				ID asn1.ObjectIdentifier
				IV []byte
			}
		}
	}
	Data []byte
}

// ownKey returns the key of own.pem, which uses PBKDF2.
func ownKey(t testing.TB) (key pbes2Key) {
	t.Helper()
	block, _ := pem.Decode(javaFile(t, "own.pem"))
	if _, err := asn1.Unmarshal(block.Bytes, &key); err != nil {
		t.Fatal(err)
	}
	return key
}

func (k *pbes2Key) useScrypt(t testing.TB, blockSize, parallelization *big.Int) {
	derivation := &k.Scheme.Parameters.Derivation
	derivation.ID = asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 11591, 4, 11}
	derivation.Parameters.Third = asn1.RawValue{FullBytes: encodeDER(t, blockSize)}
	derivation.Parameters.Fourth = asn1.RawValue{FullBytes: encodeDER(t, parallelization)}
}

func encodeDER[T any](t testing.TB, value T) []byte {
	t.Helper()
	der, err := asn1.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

// A longer field needs new lengths in all enclosing ones, which FuzzEncryptedKey rarely achieves. This target
// mutates the fields instead. Numbers are big-endian bytes, because the fuzzer changes integers only slightly.
func FuzzEncryptedKeyFields(f *testing.F) {
	own := ownKey(f)
	cost, iv := own.Scheme.Parameters.Derivation.Parameters.Cost.Bytes(), own.Scheme.Parameters.Cipher.IV
	f.Add(cost, iv, own.Data, false, []byte{}, []byte{})
	f.Add([]byte{16}, iv, own.Data, true, []byte{8}, []byte{1})
	f.Fuzz(func(t *testing.T, cost, iv, data []byte, scrypt bool, blockSize, parallelization []byte) {
		key := own
		key.Scheme.Parameters.Derivation.Parameters.Cost, key.Scheme.Parameters.Cipher.IV, key.Data = new(big.Int).SetBytes(cost), iv, data
		if scrypt {
			key.useScrypt(t, new(big.Int).SetBytes(blockSize), new(big.Int).SetBytes(parallelization))
		}
		checkDecryption(t, encodeDER(t, key))
	})
}

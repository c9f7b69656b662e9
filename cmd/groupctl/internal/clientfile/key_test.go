package clientfile

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// openssl runs a command with the password "changeit" for its input and output.
func openssl(t *testing.T, command string) {
	t.Helper()
	args := strings.Fields(command + " -passin pass:changeit -passout pass:changeit")
	if out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

func readKey(t *testing.T, path, password string) ([]byte, error) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return decrypted(text, password)
}

func TestKeyInAnotherSchemeIsNamedAndConverted(t *testing.T) {
	if out, err := exec.Command("openssl", "list", "-providers", "-provider", "legacy").CombinedOutput(); err != nil {
		t.Skipf("needs OpenSSL 3 with its legacy provider: %v\n%s", err, out)
	}
	own := javaFile(t, "own.pem")
	t.Chdir(t.TempDir())
	if err := os.WriteFile("own.pem", own, 0o600); err != nil {
		t.Fatal(err)
	}
	want, err := readKey(t, "own.pem", "changeit")
	if err != nil {
		t.Fatal(err)
	}
	for encryption, scheme := range map[string]string{
		"-v1 PBE-SHA1-3DES":                     "PBE-SHA1-3DES",
		"-v1 PBE-MD5-DES":                       "PBE-MD5-DES",
		"-v1 PBE-SHA1-RC4-128":                  "the scheme 1.2.840.113549.1.12.1.1",
		"-v2 des-cbc":                           "PBES2 and an uncommon cipher (OID: 1.3.14.3.2.7)",
		"-v2 aes-256-cbc -v2prf hmacWithSHA512": "PBES2 and an uncommon hash function",
	} {
		openssl(t, "openssl pkcs8 -topk8 -provider default -provider legacy -in own.pem -out old.pem "+encryption)
		_, err := readKey(t, "old.pem", "changeit")
		if err == nil || !strings.Contains(err.Error(), "encrypted with "+scheme+",") {
			t.Errorf("%s: got %v, want an error that names %s", encryption, err, scheme)
			continue
		}
		openssl(t, err.Error()[strings.Index(err.Error(), "openssl "):])
		if got, err := readKey(t, "new.pem", "changeit"); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %v and another key after the conversion, want the original", encryption, err)
		}
	}
}

func TestKeyErrorsBlameThePasswordOnlyIfItCanBeWrong(t *testing.T) {
	for _, password := range []string{"", "mistyped"} {
		if _, err := decrypted(javaFile(t, "own.pem"), password); !errors.Is(err, errStorePassword) {
			t.Errorf("the password %q: got %v, want %v", password, err, errStorePassword)
		}
	}
	truncated := encodeDER(t, ownKey(t))[:40]
	if _, err := decrypted(encryptedKeyBlock(truncated), "changeit"); !errors.Is(err, errDamagedKey) {
		t.Errorf("a truncated key: got %v, want %v", err, errDamagedKey)
	}
}

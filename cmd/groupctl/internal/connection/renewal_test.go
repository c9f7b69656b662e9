package connection

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/clientfile"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// replaceFile writes a file, or removes it if content is nil, and waits until that takes effect.
func replaceFile(t *testing.T, name string, content []byte) {
	t.Helper()
	if content == nil {
		check(t, os.Remove(name))
	} else {
		check(t, os.WriteFile(name, content, 0o600))
	}
	time.Sleep(rereadAfter)
}

func connectorWith(t *testing.T, flags securityFlags) (_ *Connector, _ clientfile.Config, stderr *strings.Builder) {
	stderr = new(strings.Builder)
	c := &Connector{deps: Config{Stderr: stderr}, security: flags}
	config, err := c.clientConfig()
	check(t, err)
	return c, config, stderr
}

// passwordCheck returns a function that checks the password of a new login, and the number of warnings so far.
func passwordCheck(t *testing.T, file string) func(want string, warnings int) {
	c, config, stderr := connectorWith(t, securityFlags{mechanism: "plain", user: "ops", passwordFile: file})
	mechanism, err := c.saslMechanism(t.Context(), config, nil, "")
	check(t, err)
	return func(want string, warnings int) {
		t.Helper()
		_, got, err := mechanism.Authenticate(t.Context(), "")
		check(t, err)
		if string(got) != "\x00ops\x00"+want || strings.Count(stderr.String(), "\n") != warnings {
			t.Errorf("got the login %q and the warnings %q, want the password %q and %d warnings", got, stderr, want, warnings)
		}
	}
}

func TestRenewalOfThePassword(t *testing.T) {
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		replaceFile(t, "password", []byte("first\n"))
		want := passwordCheck(t, "password")
		want("first", 0)
		replaceFile(t, "password", []byte("second\r\n"))
		want("second", 0)
		replaceFile(t, "password", []byte{})
		want("second", 1)
		replaceFile(t, "password", []byte("\n"))
		want("second", 1)
		replaceFile(t, "password", nil)
		want("second", 2)
		replaceFile(t, "password", []byte("third"))
		want("third", 2)
	})
}

func TestRenewalReadsAPipeOnce(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no /dev/fd")
	}
	r, w, err := os.Pipe()
	check(t, err)
	defer r.Close()
	fmt.Fprintln(w, "piped")
	check(t, w.Close())
	descriptor := fmt.Sprint("/dev/fd/", r.Fd())
	link := t.TempDir() + "/password"
	check(t, os.Symlink(descriptor, link))
	synctest.Test(t, func(t *testing.T) {
		want := passwordCheck(t, link)
		time.Sleep(rereadAfter)
		want("piped", 0)
	})
}

func TestRenewalOfTheClientSecret(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, secret, _ := r.BasicAuth()
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": "for-%s"}`, secret)
	}))
	defer server.Close()
	config := clientfile.Config{Credentials: clientfile.Credentials{User: "ops", Password: "first"}, OAuth: clientfile.OAuth{Endpoint: server.URL}}
	mechanism, err := new(Connector).oauthBearer(config, nil, func() string { return "second" })
	check(t, err)
	if _, got, err := mechanism.Authenticate(t.Context(), ""); !strings.Contains(string(got), "for-second") {
		t.Errorf("got %q and %v, want a token for the second secret", got, err)
	}
}

func TestRenewalOfCertificates(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, flags := range []securityFlags{{tls: true, ca: "ca", cert: "pair", key: "pair"}, {config: "properties"}} {
		synctest.Test(t, func(t *testing.T) {
			first, second := kafkatest.NewAuthority(t), kafkatest.NewAuthority(t)
			replaceFile(t, "properties", []byte("security.protocol=SSL\nssl.truststore.location=ca\nssl.keystore.location=pair\n"))
			replaceFile(t, "ca", first.PEM)
			replaceFile(t, "pair", slices.Concat(first.Issue(t, "first")))
			c, config, _ := connectorWith(t, flags)
			source, err := newTLSSource(config, c.warnOfRenewal)
			check(t, err)
			want := func(name string, trusted *kafkatest.Authority) {
				t.Helper()
				roots, err := parseRoots(trusted.PEM)
				check(t, err)
				request := &tls.CertificateRequestInfo{Version: tls.VersionTLS13, SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256}}
				offered, err := source().GetClientCertificate(request)
				check(t, err)
				trusts := source().RootCAs.Equal(roots)
				if got := offered.Leaf.Subject.CommonName; got != name || !trusts {
					t.Errorf("got the %s certificate and the right CA: %t, want the %s and true", got, trusts, name)
				}
			}
			want("first", first)

			certificate, key := second.Issue(t, "second")
			_, otherKey := second.Issue(t, "other")
			replaceFile(t, "ca", second.PEM)
			replaceFile(t, "pair", slices.Concat(certificate, otherKey))
			want("first", second)
			replaceFile(t, "pair", slices.Concat(certificate, key))
			want("second", second)
			for _, unusable := range [][]byte{nil, {}, certificate[:100]} {
				replaceFile(t, "ca", unusable)
				replaceFile(t, "pair", unusable)
				want("second", second)
			}
		})
	}
}

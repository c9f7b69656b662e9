package token

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestATokenIsRenewedBeforeItExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests, broken := 0, false
		source := cached(func(context.Context) (issued, error) {
			if broken {
				return issued{}, errors.New("no response")
			}
			requests++
			return issued{fmt.Sprint("token-", requests), time.Now().Add(10 * time.Minute)}, nil
		})
		start := time.Now()
		for _, step := range []struct {
			at     time.Duration
			broken bool
			want   string
		}{
			{0, false, "token-1"},
			{7 * time.Minute, false, "token-1"},
			{8 * time.Minute, false, "token-2"},
			{17 * time.Minute, true, "token-2"}, // used until it expires
			{18 * time.Minute, true, ""},
			{19 * time.Minute, false, "token-3"},
		} {
			time.Sleep(time.Until(start.Add(step.at)))
			broken = step.broken
			if got, err := source(t.Context()); got != step.want || (err != nil) != (step.want == "") {
				t.Errorf("after %v: got %q, %v; want %q", step.at, got, err, step.want)
			}
		}
	})
}

func jwt(claims string) string {
	return "e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".signature"
}

func TestWhenATokenExpires(t *testing.T) {
	given := time.Unix(5000, 0)
	for _, test := range []struct {
		name  string
		token issued
		want  time.Time
	}{
		{"of a JWT", issued{text: jwt(`{"exp":1700000000}`)}, time.Unix(1700000000, 0)},
		{"of the endpoint, which wins", issued{jwt(`{"exp":1700000000}`), given}, given},
		{"of a JWT that does not say", issued{text: jwt(`{}`)}, time.Time{}},
		{"of another token", issued{text: "opaque"}, time.Time{}},
	} {
		if got, err := test.token.checked(); err != nil || !got.expires.Equal(test.want) {
			t.Errorf("%s: got %v, %v; want %v", test.name, got.expires, err, test.want)
		}
	}
}

func TestATokenFromAFileMayBeReplaced(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	source := FromFile(path)
	if _, err := source(t.Context()); err == nil {
		t.Error("got a token from a missing file, want an error")
	}
	for content, want := range map[string]string{"first\n": "first", "\xEF\xBB\xBFsecond\r\n": "second", "": "", "two words": "", "two\nlines": ""} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := source(t.Context()); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q, or an error if that is empty", content, got, err, want)
		}
	}
}

func TestATokenFromACommand(t *testing.T) {
	slowtest.SkipIfShort(t)
	if runtime.GOOS == "windows" {
		t.Skip("needs a POSIX shell")
	}
	for command, want := range map[string]string{
		"echo opaque": "opaque",
		`echo '{"access_token":"of-json","expires_in":60}'`: "of-json",
	} {
		if got, err := FromCommand(command)(t.Context()); got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", command, got, err, want)
		}
	}
	for command, wantErr := range map[string]string{
		"echo hunter2 >/dev/null; echo log in first >&2; exit 3": "exit status 3 (log in first)",
		"true":                "it contains no token",
		"echo hunter2 hunter": "it contains more than a token",
	} {
		if got, err := FromCommand(command)(t.Context()); err == nil || !strings.Contains(err.Error(), wantErr) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %q, %v; want an error with %q and no secret", command, got, err, wantErr)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := FromCommand("sleep 600")(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a command that hangs returned %v, want DeadlineExceeded", err)
	}
}

func TestACommandsTokenThatExpiresInTheDistantFutureIsReused(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs a POSIX shell")
	}
	for _, seconds := range []string{"1e10", "9223372036854775807"} {
		source := FromCommand(`echo '{"access_token":"'$$'","expires_in":` + seconds + `}'`) // $$ differs for each run
		first, _ := source(t.Context())
		if second, err := source(t.Context()); second != first || err != nil {
			t.Errorf("expires_in %s: got %q, %v; want the cached %q", seconds, second, err, first)
		}
	}
}

func TestATokenFromAnEndpoint(t *testing.T) {
	requests := 0
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		w.Header().Set("Content-Type", "application/json")
		if err := r.ParseForm(); err != nil || id != "ops" || secret != "hunter2" || r.Form.Get("grant_type") != "client_credentials" || r.Form.Get("scope") != "kafka read" {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error":"invalid_client"}`)
			return
		}
		requests++
		fmt.Fprintf(w, `{"access_token":"token-%d","token_type":"bearer","expires_in":600}`, requests)
	}))
	defer server.Close()
	authority := "-----BEGIN CERTIFICATE-----\n" + base64.StdEncoding.EncodeToString(server.Certificate().Raw) + "\n-----END CERTIFICATE-----\n"
	client := Client{URL: server.URL + "/token", ID: "ops", Secret: "hunter2", Scope: "kafka read", CA: []byte(authority)}
	source := client.Source()
	for range 2 {
		if got, err := source(t.Context()); got != "token-1" || err != nil {
			t.Errorf("got %q, %v; want the cached token-1", got, err)
		}
	}
	wrongSecret, untrusted, gone := client, client, client
	wrongSecret.Secret = "hunter22"
	untrusted.CA = nil
	gone.URL = "https://127.0.0.1:1/hunter2"
	for _, test := range []struct {
		client  Client
		wantErr string
	}{
		{wrongSecret, "rejected the request: invalid_client; check"},
		{untrusted, "cannot be reached: tls: failed to verify certificate"},
		{gone, "the token endpoint at 127.0.0.1:1 cannot be reached"},
	} {
		if got, err := test.client.Source()(t.Context()); err == nil || !strings.Contains(err.Error(), test.wantErr) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("got %q, %v; want an error with %q and no secret", got, err, test.wantErr)
		}
	}
}

func TestInvalidEndpointURLsAreRejected(t *testing.T) {
	for _, address := range []string{"", "issuer/token", "ftp://issuer/token", "https:///token", "https://issuer/token sasl.jaas.config=hunter2", "https://%zz hunter2"} {
		if err := (Client{URL: address, ID: "a", Secret: "b"}).Check(); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want an error without the secret", address, err)
		}
	}
	if err := (Client{URL: "https://issuer/token", ID: "a", Secret: "b"}).Check(); err != nil {
		t.Error(err)
	}
}

func TestCommandLineOnEachPlatform(t *testing.T) {
	const command = `"my tool" --scope "a b"`
	for goos, want := range map[string][]string{
		"linux":   {"sh", "-c", command},
		"windows": {"cmd", "/C", `""my tool" --scope "a b""`},
	} {
		if got := shellArgs(goos, command); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", goos, got, want)
		}
	}
}

func TestCommandMayContainQuotes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "my token")
	if err := os.WriteFile(path, []byte("abc"), 0o600); err != nil {
		t.Fatal(err)
	}
	program := "cat"
	if runtime.GOOS == "windows" {
		program = "type"
	}
	if got, err := FromCommand(program + ` "` + path + `"`)(t.Context()); got != "abc" || err != nil {
		t.Errorf("got %q and %v, want abc", got, err)
	}
}

package msk

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

const broker = "b-1.orders.a1b2c3.c4.kafka.eu-west-1.amazonaws.com:9098"

// TestMain routes this process through a mock proxy, so that the AWS SDK makes no external request, not even
// a DNS lookup. Local servers bypass the proxy.
func TestMain(m *testing.M) {
	var external atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		external.Add(1)
		fmt.Fprintf(os.Stderr, "unexpected external request: %s %s\n", r.Method, r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "AWS_") || strings.HasSuffix(strings.ToUpper(name), "_PROXY") {
			os.Unsetenv(name)
		}
	}
	os.Setenv("HTTP_PROXY", proxy.URL)
	os.Setenv("HTTPS_PROXY", proxy.URL)
	os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	code := m.Run()
	proxy.Close()
	if external.Load() > 0 {
		code = 1
	}
	os.Exit(code)
}

// isolate points the SDK at an empty config directory, which it returns, and at the given endpoint.
func isolate(t *testing.T, service string) string {
	t.Helper()
	folder := t.TempDir()
	t.Setenv("AWS_ENDPOINT_URL", service)
	t.Setenv("AWS_ENDPOINT_URL_STS", service) // AWS_ENDPOINT_URL does not apply to credentials
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(folder, "config"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(folder, "credentials"))
	t.Setenv("AWS_REGION", "")
	return folder
}

// closedPort refuses connections.
const closedPort = "http://127.0.0.1:1"

// firstMessage returns the client's first SASL message.
func firstMessage(t *testing.T, as Identity, broker string) (map[string]string, error) {
	t.Helper()
	mechanism, err := Mechanism(t.Context(), as, broker)
	if err != nil {
		return nil, err
	}
	_, message, err := mechanism.Authenticate(t.Context(), broker)
	if err != nil {
		return nil, err
	}
	fields := map[string]string{}
	if err := json.Unmarshal(message, &fields); err != nil {
		t.Fatal(err)
	}
	return fields, nil
}

// The AWS SDK signs the same request with the same timestamp.
func TestTheSignatureMatchesTheAWSSigner(t *testing.T) {
	isolate(t, closedPort)
	for _, session := range []string{"", "session/+token=="} {
		got, err := firstMessage(t, Identity{KeyID: "AKIDEXAMPLE", Key: "secret/+key", SessionToken: session}, broker)
		if err != nil {
			t.Fatal(err)
		}
		at, err := time.Parse("20060102T150405Z", got["x-amz-date"])
		if err != nil {
			t.Fatal(err)
		}
		host, _, _ := strings.Cut(broker, ":")
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+host+"/?Action=kafka-cluster%3AConnect&X-Amz-Expires="+got["x-amz-expires"], nil)
		if err != nil {
			t.Fatal(err)
		}
		empty := sha256.Sum256(nil)
		signed, _, err := signer.NewSigner().PresignHTTP(t.Context(), aws.Credentials{AccessKeyID: "AKIDEXAMPLE", SecretAccessKey: "secret/+key", SessionToken: session},
			request, hex.EncodeToString(empty[:]), "kafka-cluster", "eu-west-1", at)
		if err != nil {
			t.Fatal(err)
		}
		address, err := url.Parse(signed)
		if err != nil {
			t.Fatal(err)
		}
		for name, values := range address.Query() {
			if got[strings.ToLower(name)] != values[0] {
				t.Errorf("with the session token %q, %s is %q, want the AWS signer's %q", session, name, got[strings.ToLower(name)], values[0])
			}
		}
	}
}

// serveAWS mocks STS and the EKS Pod Identity agent. Each response has a new key, which expires after
// lifetime.
func serveAWS(t *testing.T, lifetime time.Duration) string {
	t.Helper()
	responses := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		responses++
		expires := time.Now().Add(lifetime).UTC().Format(time.RFC3339)
		if r.URL.Path == "/pod" {
			if r.Header.Get("Authorization") != "of-the-pod" {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			fmt.Fprintf(w, `{"AccessKeyId":"pod-%d","SecretAccessKey":"s","Token":"t","Expiration":%q}`, responses, expires)
			return
		}
		if err := r.ParseForm(); err != nil {
			t.Error(err)
		}
		action, who := r.Form.Get("Action"), ""
		switch {
		case action == "AssumeRole" && strings.Contains(r.Header.Get("Authorization"), "Credential=base/"):
			who = r.Form.Get("RoleArn") + r.Form.Get("ExternalId")
		case action == "AssumeRoleWithWebIdentity" && r.Form.Get("WebIdentityToken") == "of-the-account":
			who = "web-" + r.Form.Get("RoleArn")
		default:
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprintf(w, `<%[1]sResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><%[1]sResult><Credentials><AccessKeyId>%[2]s-%[3]d</AccessKeyId>
			<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>%[4]s</Expiration></Credentials></%[1]sResult></%[1]sResponse>`, action, who, responses, expires)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestWhereCredentialsComeFrom(t *testing.T) {
	const config = "[profile prod]\nregion=eu-central-1\naws_access_key_id=of-prod\naws_secret_access_key=s\n" +
		"[profile role]\nrole_arn=arn:aws:iam::1:role/a\nsource_profile=base\n[profile base]\naws_access_key_id=base\naws_secret_access_key=s\n"
	keys := map[string]string{"AWS_ACCESS_KEY_ID": "of-environment", "AWS_SECRET_ACCESS_KEY": "s"}
	base := map[string]string{"AWS_ACCESS_KEY_ID": "base", "AWS_SECRET_ACCESS_KEY": "s"}
	for _, test := range []struct {
		name        string
		environment map[string]string
		as          Identity
		want        string
	}{
		{"keys in the environment", keys, Identity{}, "of-environment"},
		{"keys of the client configuration", keys, Identity{KeyID: "of-file", Key: "s"}, "of-file"},
		{"a profile", nil, Identity{Profile: "prod"}, "of-prod"},
		{"a profile that the environment names", map[string]string{"AWS_PROFILE": "prod"}, Identity{}, "of-prod"},
		{"a role that a profile names", nil, Identity{Profile: "role"}, "arn:aws:iam::1:role/a-1"},
		{"a role", base, Identity{Role: "arn:aws:iam::1:role/b", ExternalID: "x", RoleSession: "s", TokenRegion: "us-west-2"}, "arn:aws:iam::1:role/bx-1"},
		{"a web identity (IRSA)", map[string]string{"AWS_ROLE_ARN": "arn:aws:iam::1:role/c", "AWS_WEB_IDENTITY_TOKEN_FILE": "@account"}, Identity{}, "web-arn:aws:iam::1:role/c-1"},
		{"EKS Pod Identity", map[string]string{"AWS_CONTAINER_CREDENTIALS_FULL_URI": "SERVICE/pod", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": "@pod"}, Identity{}, "pod-1"},
	} {
		t.Run(test.name, func(t *testing.T) {
			service := serveAWS(t, time.Hour)
			folder := isolate(t, service)
			for name, content := range map[string]string{"config": config, "account": "of-the-account", "pod": "of-the-pod"} {
				if err := os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			for name, value := range test.environment {
				t.Setenv(name, strings.NewReplacer("@", folder+"/", "SERVICE", service).Replace(value))
			}
			got, err := firstMessage(t, test.as, broker)
			if who, _, _ := strings.Cut(got["x-amz-credential"], "/2"); err != nil || who != test.want {
				t.Errorf("authenticated as %q, want %q; error: %v", who, test.want, err)
			}
			if !strings.Contains(got["x-amz-credential"], "/eu-west-1/") {
				t.Errorf("got the credential %s, want the broker's region eu-west-1", got["x-amz-credential"])
			}
		})
	}
}

func TestCredentialsAreRenewedBeforeTheyExpire(t *testing.T) {
	service := serveAWS(t, renewal-time.Second) // every key is due for renewal immediately
	folder := isolate(t, service)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", service+"/pod")
	t.Setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", filepath.Join(folder, "pod"))
	if err := os.WriteFile(filepath.Join(folder, "pod"), []byte("of-the-pod"), 0o600); err != nil {
		t.Fatal(err)
	}
	mechanism, err := Mechanism(t.Context(), Identity{}, broker)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"pod-1/", "pod-2/"} {
		if _, message, err := mechanism.Authenticate(t.Context(), broker); err != nil || !strings.Contains(string(message), want) {
			t.Errorf("got %s, %v; want the key %s", message, err, want)
		}
	}
}

func TestBrokersWithCustomHostNames(t *testing.T) {
	folder := isolate(t, closedPort)
	const own = "kafka.example.org:9098"
	keys := Identity{KeyID: "a", Key: "s"}
	if got, err := firstMessage(t, keys, own); err == nil || !strings.Contains(err.Error(), "region") {
		t.Errorf("without a region: got %v, %v; want an error about the region", got, err)
	}
	if err := os.WriteFile(filepath.Join(folder, "config"), []byte("[profile prod]\nregion=eu-central-1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	keys.Profile = "prod"
	if got, err := firstMessage(t, keys, own); err != nil || !strings.Contains(got["x-amz-credential"], "/eu-central-1/") {
		t.Errorf("got %v, %v; want the profile's region eu-central-1", got, err)
	}
}

func TestMissingCredentialsAreAnError(t *testing.T) {
	isolate(t, closedPort)
	if got, err := firstMessage(t, Identity{}, broker); err == nil || !strings.Contains(err.Error(), "no AWS credentials found") {
		t.Errorf("got %v, %v; want an error about missing credentials", got, err)
	}
	if got, err := firstMessage(t, Identity{Profile: "missing"}, broker); err == nil || !strings.Contains(err.Error(), "missing") {
		t.Errorf("got %v, %v; want an error that names the profile", got, err)
	}
}

func TestAProfileThatAWSDoesNotKnowIsNamed(t *testing.T) {
	isolate(t, closedPort)
	if _, err := Mechanism(t.Context(), Identity{Profile: "prod"}, broker); err == nil || !strings.Contains(err.Error(), `no profile "prod"; choose one`) {
		t.Errorf("got %v, want an error that names the profile and the remedy", err)
	}
}

package main

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// files writes the contents to a temporary directory and returns its path.
func files(t *testing.T, contents map[string]string) string {
	t.Helper()
	folder := t.TempDir()
	for name, content := range contents {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.ToSlash(folder) // a backslash would be an escape in a properties file
}

// inFolder splits args, and replaces each "@" with the directory.
func inFolder(folder, args string) []string {
	return strings.Fields(strings.ReplaceAll(args, "@", folder+"/"))
}

func withPassword(password string) func(string) string {
	return func(name string) string {
		if name == passwordVariable {
			return password
		}
		return ""
	}
}

func TestPasswordAuthentication(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const password = `it's "my" p\w=1;`
		fake := cluster{kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"), kfake.EnableSASL(),
			kfake.Superuser("PLAIN", "p", password), kfake.Superuser("SCRAM-SHA-256", "s", password), kfake.Superuser("SCRAM-SHA-512", "l", password))}
		jaas := func(module, user string) string {
			return `sasl.jaas.config=org.apache.kafka.common.security.` + module + ` required \` + "\n  username=\"" + user + `" password="it's \\"my\\" p\\\\w=1;";` + "\n"
		}
		folder := files(t, map[string]string{
			"password": password + "\n",
			"wrong":    "nothing like it",
			"plain":    "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" + jaas("plain.PlainLoginModule", "p"),
			"scram":    "bootstrap.servers=" + fake.address() + "\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism: SCRAM-SHA-512\n" + jaas("scram.ScramLoginModule", "l"),
		})
		for args, want := range map[string]struct {
			code     int
			password string // in the environment
			stderr   string
		}{
			"--sasl plain --user p --password-file @password":              {exit.OK, "", "sent unencrypted"},
			"--sasl PLAIN --user p":                                        {exit.OK, password, "sent unencrypted"},
			"--sasl scram-sha-256 --user s --password-file @password":      {exit.OK, "", ""},
			"--sasl scram-sha-512 --user l":                                {exit.OK, password, ""},
			"--config @plain":                                              {exit.OK, "", "sent unencrypted"},
			"--config @scram":                                              {exit.OK, "", ""},
			"--config @scram --sasl scram-sha-256 --user s":                {exit.OK, password, ""},
			"--config @scram --password-file @wrong":                       {exit.Failure, "", "check the user, password"},
			"--sasl scram-sha-512 --user l --password-file @wrong":         {exit.Failure, password, "check the user, password"},
			"--sasl scram-sha-512 --user nobody --password-file @password": {exit.Failure, "", "check the user, password"},
			"": {exit.Failure, "", "whether"},
			"--sasl scram-sha-512 --user l --password-file @nothing": {exit.Usage, "", syscall.ENOENT.Error()},
			"--sasl scram-sha-512":                           {exit.Usage, password, "--user"},
			"--sasl scram-sha-512 --user q":                  {exit.Usage, "", passwordVariable},
			"--sasl gssapi --user q":                         {exit.Usage, password, `"GSSAPI" is not supported`},
			"--user q":                                       {exit.Usage, password, "--sasl"},
			"--tls-ca @password":                             {exit.Usage, "", "need --tls"},
			"--tls --tls-ca @password":                       {exit.Usage, "", "has no PEM certificate"},
			"--tls --tls-cert @password":                     {exit.Usage, "", "must be used together"},
			"--tls --tls-cert @password --tls-key @password": {exit.Usage, "", "invalid client certificate or key"},
			"--config @nothing":                              {exit.Usage, "", syscall.ENOENT.Error()},
			"--config @password":                             {exit.Usage, "", ""},
			"--config @scram --user q":                       {exit.Usage, "", passwordVariable},
		} {
			if want.code == exit.Usage && args == "--config @password" {
				want.code, want.stderr = exit.Failure, "whether" // unrelated properties configure no authentication
			}
			start := time.Now()
			result := runIn(t, session.Environment{Getenv: withPassword(want.password), Dial: fake.Dial},
				append(inFolder(folder, args), "-b", fake.address(), "--timeout", "2s", "topic", "leaders")...)
			result.wantCode(want.code).wantStderr(want.stderr)
			if want.code != exit.OK && want.stderr == "" {
				t.Errorf("%q: the case expects exit code %d, so it needs an error message", args, want.code)
			}
			result.wantNotInStderr("nothing like it")
			if strings.Contains(result.stderr+result.stdout, `p\w=1`) {
				t.Errorf("want no password in the output, got %v", result)
			}
			if took := time.Since(start); took > 2*time.Second {
				t.Errorf("%q: took %v, want at most 2s", args, took)
			}
		}
		// The file can provide the bootstrap servers, and its path can come from the environment.
		runIn(t, session.Environment{Dial: fake.Dial}, inFolder(folder, "--config @scram topic leaders")...).wantCode(exit.OK)
		named := func(name string) string {
			if name == "GROUPCTL_CONFIG" {
				return filepath.Join(folder, "scram")
			}
			return ""
		}
		runIn(t, session.Environment{Getenv: named, Dial: fake.Dial}, "topic", "leaders").wantCode(exit.OK)
	})
}

func TestEncodingOfANonASCIIPassword(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := cluster{kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "p", "pä"))}
		// Unlike Kafka, the fake would only close the connection.
		fake.ControlKey(int16(kmsg.SASLAuthenticate), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
			resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
			isWrong := !strings.HasSuffix(string(req.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes), "\x00pä")
			return resp, nil, isWrong
		})
		const properties = "security.protocol=SASL_PLAINTEXT\r\nsasl.mechanism=PLAIN\r\nsasl.jaas.config=PlainLoginModule required username=p password="
		const withConfig, withPasswordFile = "--config @file", "--sasl plain --user p --password-file @file"
		for _, test := range []struct {
			args, content string
			works         bool
		}{
			{withConfig, properties + "\"p\xE4\";", true},
			{withConfig, properties + `"p\u00e4";`, true},
			{withConfig, "\uFEFF" + properties + `"pä";`, true},
			{withConfig, properties + `"pä";`, false},
			{withPasswordFile, "pä\r\n", true},
			{withPasswordFile, "\xFF\xFEp\x00\xE4\x00\r\x00\n\x00", true},
			{withPasswordFile, "pÃ¤\r\n", false}, // encoded twice
		} {
			folder := files(t, map[string]string{"file": test.content})
			result := fake.run(t, append(inFolder(folder, test.args), "topic", "leaders")...)
			if test.works {
				result.wantCode(exit.OK)
			} else {
				result.wantCode(exit.Failure).wantStderr("non-ASCII characters, so check its encoding")
			}
		}
		folder := files(t, map[string]string{"file": "p\xE4\r\n"})
		fake.run(t, append(inFolder(folder, withPasswordFile), "topic", "leaders")...).wantCode(exit.Usage).wantStderr("not valid UTF-8")
	})
}

// This test uses real sockets.
func TestConnectingWithTLS(t *testing.T) {
	authority, other := kafkatest.NewAuthority(t), kafkatest.NewAuthority(t)
	listener := func(hosts ...string) *tls.Config {
		certificate, key := authority.Issue(t, "broker", hosts...)
		pair, err := tls.X509KeyPair(certificate, key)
		if err != nil {
			t.Fatal(err)
		}
		return &tls.Config{Certificates: []tls.Certificate{pair}}
	}
	mutual := listener("127.0.0.1")
	mutual.ClientAuth, mutual.ClientCAs = tls.RequireAndVerifyClientCert, x509.NewCertPool()
	mutual.ClientCAs.AppendCertsFromPEM(authority.PEM)
	serve := func(options ...kfake.Opt) string {
		fake, err := kfake.NewCluster(append(options, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(fake.Close)
		return fake.ListenAddrs()[0]
	}
	addresses := map[string]string{
		"plain":     serve(),
		"tls":       serve(kfake.TLS(listener("127.0.0.1"))),
		"elsewhere": serve(kfake.TLS(listener("kafka.example.org"))),
		"mutual":    serve(kfake.TLS(mutual)),
	}
	certificate, key := authority.Issue(t, "client")
	untrusted, untrustedKey := other.Issue(t, "stranger")
	inline := func(pem []byte) string { return strings.ReplaceAll(strings.TrimSpace(string(pem)), "\n", "\\n\\\n ") }
	folder := files(t, map[string]string{
		"ca": string(authority.PEM), "other": string(other.PEM), "cert": string(certificate), "key": string(key),
		"stranger": string(untrusted), "strangersKey": string(untrustedKey), "both": string(certificate) + string(key),
		"conf":   "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=ca\nssl.keystore.type=PEM\nssl.keystore.location=both\n",
		"inline": "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.certificates=" + inline(authority.PEM) + "\n",
		"any":    "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=ca\nssl.endpoint.identification.algorithm=\n",
		"anyBad": "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=other\nssl.endpoint.identification.algorithm=\n",
		"notype": "security.protocol=SSL\nssl.truststore.location=ca\n",
	})
	for _, test := range []struct {
		to, args string
		code     int
		wantText string
	}{
		{"tls", "--tls --tls-ca @ca", exit.OK, ""},
		{"tls", "--config @conf", exit.OK, ""},
		{"tls", "--config @inline", exit.OK, ""},
		{"tls", "--tls --tls-ca @other", exit.Failure, "does not trust"},
		{"tls", "--tls", exit.Failure, "does not trust"},
		{"tls", "", exit.Failure, "whether"},
		{"elsewhere", "--tls --tls-ca @ca", exit.Failure, "127.0.0.1"},
		{"elsewhere", "--config @any", exit.OK, ""},
		{"elsewhere", "--config @anyBad", exit.Failure, "certificate"},
		{"mutual", "--tls --tls-ca @ca --tls-cert @cert --tls-key @key", exit.OK, ""},
		{"mutual", "--config @conf", exit.OK, ""},
		{"mutual", "--tls --tls-ca @ca --tls-cert @both --tls-key @both", exit.OK, ""},
		{"mutual", "--tls --tls-ca @ca", exit.Failure, "check the client certificate"},
		{"mutual", "--tls --tls-ca @ca --tls-cert @stranger --tls-key @strangersKey", exit.Failure, "certificate"},
		{"plain", "--tls --tls-ca @ca", exit.Failure, "whether"},
		{"plain", "--tls --tls-ca @ca --sasl plain --user p --password-file @ca", exit.Failure, "whether"},
		{"tls", "--config @notype", exit.OK, ""},
	} {
		t.Run(test.to+" "+test.args, func(t *testing.T) {
			t.Parallel()
			timeout := "1m"
			if test.to == "plain" {
				timeout = "1s" // a plaintext listener never completes the handshake
			}
			result := runIn(t, session.Environment{}, append(inFolder(folder, test.args), "-b", addresses[test.to], "--timeout", timeout, "topic", "leaders")...)
			result.wantCode(test.code).wantStderr(test.wantText)
		})
	}
}

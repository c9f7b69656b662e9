package features

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A clientFile is a client.properties file as users write it. @ stands for the directory of the
// other files, and ADDRESS for the broker.
type clientFile struct {
	name, listener, text string
	// toolRejects means that Kafka's tool cannot log in with the file, although groupctl can. The tool
	// is then skipped, because it would retry for a minute.
	toolRejects bool
	// encode, if set, re-encodes the text as an editor would.
	encode func(string) string
}

// groupctl accepts every client file that Kafka's tools accept.
func TestGroupctlAcceptsTheClientFilesOfKafkasTools(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	authority := kafkatest.NewAuthority(t)
	c := startForFiles(t, authority)
	g := harness.BuildGroupctl(t, c)
	folder := t.TempDir()
	certificate, key := authority.Issue(t, "client")
	shared := map[string]string{
		"ca.pem": string(authority.PEM), "own.pem": string(certificate) + string(key),
		"secrets.properties": "password=secret\n", "password": "secret", "token": unsignedToken("alice"),
	}
	files := append(loginFiles(delegationToken(t, c)), tlsFiles(string(authority.PEM), string(certificate), string(key))...)
	for i, file := range files {
		address := strings.Join(c.ListenerSeeds(file.listener), ",")
		text := strings.NewReplacer("@", folder, "ADDRESS", address).Replace(file.text)
		if !strings.Contains(text, "bootstrap.servers") {
			text += "\nbootstrap.servers=" + address + "\n"
		}
		if file.encode != nil {
			text = file.encode(text)
		}
		shared[fmt.Sprintf("%d.properties", i)] = text
	}
	for name, content := range shared {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		copyInto(t, c, folder, name, content)
	}
	var running sync.WaitGroup
	slots := make(chan struct{}, 2) // each runs a JVM
	for i, file := range files {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			path := filepath.Join(folder, fmt.Sprintf("%d.properties", i))
			if out, err := groupctlListsGroups(t.Context(), g, path); err != nil {
				t.Errorf("%s: groupctl: %v\n%s", file.name, err, out)
			}
			if file.toolRejects {
				return
			}
			if out, err := kafkaListsGroups(t.Context(), c, file.listener, path); err != nil || !strings.Contains(out, "readers") {
				t.Errorf("%s: Kafka's tool: %v\n%s", file.name, err, out)
			}
		})
	}
	running.Wait()
}

// startForFiles starts a single node, so that Kafka's tool can reach it from inside its container.
func startForFiles(t *testing.T, authority *kafkatest.Authority) *cluster.Cluster {
	t.Helper()
	certificate, key := authority.Issue(t, "broker", "127.0.0.1", "localhost")
	options := []cluster.Option{
		cluster.WithNodes(1), cluster.WithPatience(),
		cluster.WithListeners(cluster.Listener{Name: "OPEN", Protocol: "PLAINTEXT"}, cluster.Listener{Name: "LOGIN", Protocol: "SASL_PLAINTEXT"},
			cluster.Listener{Name: "BOTH", Protocol: "SASL_SSL"}, cluster.Listener{Name: "TLS", Protocol: "SSL"}, cluster.Listener{Name: "MUTUAL", Protocol: "SSL"},
			cluster.Listener{Name: "TOKEN", Protocol: "SASL_PLAINTEXT"}),
		cluster.WithProperty("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"),
		cluster.WithProperty("listener.name.token.sasl.enabled.mechanisms", "OAUTHBEARER"),
		cluster.WithProperty("listener.name.token.oauthbearer.sasl.jaas.config", `org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";`),
		cluster.WithProperty("delegation.token.secret.key", "of this test"),
		cluster.WithProperty("ssl.keystore.type", "PEM"),
		cluster.WithProperty("ssl.keystore.certificate.chain", string(certificate)),
		cluster.WithProperty("ssl.keystore.key", string(key)),
		cluster.WithProperty("ssl.truststore.type", "PEM"),
		cluster.WithProperty("ssl.truststore.certificates", string(authority.PEM)),
		cluster.WithProperty("listener.name.mutual.ssl.client.auth", "required"),
	}
	for _, listener := range []string{"login", "both"} {
		prefix := "listener.name." + listener + "."
		options = append(options,
			// The password of the user "saved" is what a broker reads from a UTF-8 properties file.
			cluster.WithProperty(prefix+"plain.sasl.jaas.config", `org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret" user_letters="pässwörd" user_saved="pÃ¤ssword";`),
			cluster.WithProperty(prefix+"scram-sha-256.sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required;"),
			cluster.WithProperty(prefix+"scram-sha-512.sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required;"))
	}
	c := cluster.Start(t, options...)
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	admin := kadm.NewClient(harness.NewClient(t, c))
	altered, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "secret"}})
	if err != nil || altered.Error() != nil {
		t.Fatal(err, altered.Error())
	}
	if _, err := admin.CreateTopic(ctx, 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	harness.WaitForTopic(t, c, "orders")
	harness.Eventually(t, "a group has committed", func() (bool, string) {
		err := admin.CommitAllOffsets(ctx, "readers", kadm.OffsetsFromRecords(kgo.Record{Topic: "orders", Offset: -1}))
		return err == nil, fmt.Sprint(err)
	})
	return c
}

// delegationToken creates a token for the user alice.
func delegationToken(t *testing.T, c *cluster.Cluster) kadm.DelegationToken {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.ListenerSeeds("LOGIN")...), kgo.SASL(scram.Auth{User: "alice", Pass: "secret"}.AsSha512Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	token, err := kadm.NewClient(client).CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// unsignedToken returns a JWT for a broker without a configured issuer. Kafka's tool refuses to
// send such a token.
func unsignedToken(user string) string {
	now := time.Now()
	claims := fmt.Sprintf(`{"sub":%q,"iat":%d,"exp":%d}`, user, now.Add(-time.Minute).Unix(), now.Add(time.Hour).Unix())
	return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + "."
}

// loginFiles returns files with every form of user, password and broker address that Kafka accepts.
func loginFiles(token kadm.DelegationToken) []clientFile {
	const plain = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	const start = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
	const alice = "sasl.jaas.config=" + plain + `username="alice" password="secret";` + "\n"
	crlf := func(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") }
	provider := func(name, class, variable string) string {
		return start + "config.providers=" + name + "\nconfig.providers." + name + ".class=org.apache.kafka.common.config.provider." + class + "\n" +
			"sasl.jaas.config=" + plain + `username="alice" password="` + variable + `";` + "\n"
	}
	utf16 := func(text string) string {
		encoded := "\xFF\xFE"
		for _, letter := range []byte(text) {
			encoded += string([]byte{letter, 0})
		}
		return encoded
	}
	return []clientFile{
		{"a protocol before the broker", "OPEN", "bootstrap.servers=PLAINTEXT://ADDRESS", false, nil},
		{"unused settings with plaintext", "OPEN", "security.protocol=PLAINTEXT\nssl.truststore.location=/old.jks\nssl.truststore.password=changeit\nsasl.kerberos.service.name=kafka", false, nil},
		{"trailing blanks after all values", "LOGIN", strings.ReplaceAll(start+alice, "\n", " \t\n"), false, nil},
		{"CR LF, and a protocol before the broker", "LOGIN", crlf("bootstrap.servers = SASL_PLAINTEXT://ADDRESS\n" + start + alice), false, nil},
		{"lines that end in CR", "LOGIN", strings.ReplaceAll(start+alice+"bootstrap.servers=ADDRESS\n", "\n", "\r"), false, nil},
		{"a byte-order mark before a comment", "LOGIN", "\xEF\xBB\xBF# for the tools\n" + start + alice, false, nil},
		{"a byte-order mark before a setting", "LOGIN", "\xEF\xBB\xBF" + start + alice, true, nil},
		{"UTF-16", "LOGIN", start + alice, true, utf16},
		{"unused settings with a login", "LOGIN", start + alice + "sasl.kerberos.service.name=kafka\nssl.truststore.location=/old.jks\nssl.truststore.password=changeit\nsasl.login.refresh.buffer.seconds=60", false, nil},
		{"a password from a file", "LOGIN", provider("file", "FileConfigProvider", "${file:@/secrets.properties:password}"), false, nil},
		{"a password from a directory", "LOGIN", provider("dir", "DirectoryConfigProvider", "${dir:@:password}"), false, nil},
		{"a password from the environment", "LOGIN", provider("env", "EnvVarConfigProvider", "${env:KAFKA_PASSWORD}"), false, nil},
		{"accents in Latin-1", "LOGIN", start + "sasl.jaas.config=" + plain + "username=letters password=\"p\xE4ssw\xF6rd\";", false, nil},
		{"accents, escaped", "LOGIN", start + "sasl.jaas.config=" + plain + `username=letters password="p\u00e4ssw\u00f6rd";`, false, nil},
		{"accents in UTF-8 with a byte-order mark", "LOGIN", "\xEF\xBB\xBF" + start + "sasl.jaas.config=" + plain + `username=letters password="pässwörd";`, true, nil},
		{"accents in UTF-8, at the broker too", "LOGIN", start + "sasl.jaas.config=" + plain + `username=saved password="pässword";`, false, nil},
		{"a comment and an octal escape in JAAS", "LOGIN", start + "sasl.jaas.config=" + plain + `/* of the tools */ username="\\141lice" password='secret';`, false, nil},
		{"a token from a file", "TOKEN", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=file://@/token\n" +
			"sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;", true, nil},
		{"a delegation token", "LOGIN", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required " +
			fmt.Sprintf("username=%q password=%q tokenauth=\"true\";", token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC)), false, nil},
	}
}

// tlsFiles returns files with every form of certificate that Kafka accepts.
func tlsFiles(authority, certificate, key string) []clientFile {
	const start = "security.protocol=SSL\nssl.truststore.type=PEM\n"
	const located = start + "ssl.truststore.location=@/ca.pem\n"
	oneLine := func(pem string) string { return strings.ReplaceAll(strings.TrimSpace(pem), "\n", " ") }
	continued := func(pem string) string { return strings.ReplaceAll(strings.TrimSpace(pem), "\n", " \\\n") }
	glued := func(pem string) string { return strings.ReplaceAll(strings.TrimSpace(pem), "\n", "\\\n") }
	escaped := func(pem string) string { return strings.ReplaceAll(strings.TrimSpace(pem), "\n", `\n`) }
	var files []clientFile
	for name, form := range map[string]func(string) string{"with blanks": oneLine, "with ' \\'": continued, "with '\\'": glued, `with \n`: escaped} {
		files = append(files, clientFile{"certificates in the file, lines that end " + name, "MUTUAL", start + "ssl.truststore.certificates=" + form(authority) +
			"\nssl.keystore.type=PEM\nssl.keystore.certificate.chain=" + form(certificate) + "\nssl.keystore.key=" + form(key) + "\n", name == "with '\\'", nil})
	}
	return append(files,
		clientFile{"certificates in files, with trailing blanks", "MUTUAL", located + "ssl.keystore.type=PEM \nssl.keystore.location=@/own.pem \n", false, nil},
		clientFile{"versions and ciphers", "TLS", located + "ssl.protocol=TLSv1.3\nssl.enabled.protocols=TLSv1.2,TLSv1.3\nssl.client.auth=required\nssl.cipher.suites=TLS_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384\n", false, nil},
		clientFile{"no hostname verification", "TLS", located + "ssl.endpoint.identification.algorithm= \n", false, nil},
		clientFile{"a login over TLS", "BOTH", "bootstrap.servers=SASL_SSL://ADDRESS\nsecurity.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location=@/ca.pem\nsasl.mechanism=SCRAM-SHA-512\n" +
			`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="secret";`, false, nil},
	)
}

func groupctlListsGroups(ctx context.Context, g harness.Groupctl, config string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, harness.Patience)
	defer cancel()
	command := exec.CommandContext(ctx, g.Path, "--config", config, "--timeout", "1m", "group", "list")
	command.Env = append(os.Environ(), "KAFKA_PASSWORD=secret")
	out, err := command.CombinedOutput()
	if err == nil && !strings.Contains(string(out), "readers") {
		err = errors.New("the group is not listed")
	}
	return string(out), err
}

func kafkaListsGroups(ctx context.Context, c *cluster.Cluster, listener, config string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, harness.Patience)
	defer cancel()
	return c.Exec(ctx, 1, "sh", "-c", `KAFKA_PASSWORD=secret exec java -Xmx64m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp '/opt/kafka/libs/*' \
		org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server "$1" --command-config "$2" --timeout 60000 --list`,
		"sh", strings.Join(c.ListenerSeeds(listener), ","), config)
}

// copyInto writes a file in the container of the first node. The image has only a shell for that.
func copyInto(t *testing.T, c *cluster.Cluster, folder, name, content string) {
	t.Helper()
	var escaped strings.Builder
	for _, b := range []byte(content) {
		fmt.Fprintf(&escaped, `\0%03o`, b)
	}
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	if _, err := c.Exec(ctx, 1, "sh", "-c", `mkdir -p "$1" && printf %b "$3" > "$1/$2"`, "sh", folder, name, escaped.String()); err != nil {
		t.Fatal(err)
	}
}

package clientfile

import (
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
)

func TestJAAS(t *testing.T) {
	for text, want := range map[string]login{
		"a.b.ScramLoginModule required\n\t\tusername=\"al\\\"ice\" password='p w;=' tokenauth=true ;": {"ScramLoginModule", map[string]string{"username": `al"ice`, "password": "p w;=", "tokenauth": "true"}},
		`M required a="\101\t\ä" /* old: */ b=c // b=d` + "\n;":                                       {"M", map[string]string{"a": "A\tä", "b": "c"}},
		"M required;": {"M", map[string]string{}},
	} {
		if got, err := parseJAAS(text); err != nil || got.module != want.module || !maps.Equal(got.options, want.options) {
			t.Errorf("%s: got %+v, %v; want %+v", text, got, err, want)
		}
	}
	for _, bad := range []string{"", ";", "a required", `a required username="x`, "a required username;", "a required =;", "a required x = ;", "a required; b required;"} {
		if got, err := parseJAAS(bad); err == nil {
			t.Errorf("%q: got %+v, want an error", bad, got)
		}
	}
}

// noEnvironment is an empty environment.
func noEnvironment(string) string { return "" }

func mustParse(t *testing.T, text string) Config {
	t.Helper()
	c, err := parse([]byte(text), t.TempDir(), noEnvironment)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return c
}

const loginLines = "sasl.mechanism=PLAIN\nsasl.jaas.config=x.PlainLoginModule required username=u password=secret;\n"

func TestIrrelevantPropertiesAreIgnored(t *testing.T) {
	plain, login, secured := "security.protocol=PLAINTEXT\n", "security.protocol=SASL_PLAINTEXT\n"+loginLines, "security.protocol=SSL\n"
	for _, test := range []struct{ lines, more string }{
		{plain, "group.id=x\nauto.offset.reset=earliest\n"},
		{plain, "ssl.truststore.location=old.jks\nssl.truststore.password=changeit\n"},
		{plain, "ssl.ca.location=ca.pem"},
		{plain, "ssl.truststore.location=old.jks \\\nssl.truststore.password=changeit\n"},
		{plain, loginLines},
		{login, "sasl.kerberos.service.name=kafka\nsasl.login.refresh.buffer.seconds=60\n"},
		{login, "ssl.truststore.location=old.jks\nssl.truststore.password=changeit\n"},
		{secured, "ssl.protocol=TLSv1.3\nssl.client.auth=required\nssl.trustmanager.algorithm=PKIX\n"},
		{secured, "ssl.enabled.protocols=TLSv1.2,TLSv1.3\n"},
		{secured, "sasl.mechanism=GSSAPI\n"},
		{secured, "ssl.engine.factory.class=org.apache.kafka.common.security.ssl.DefaultSslEngineFactory\n"},
	} {
		if got, want := mustParse(t, test.lines+test.more), mustParse(t, test.lines); !reflect.DeepEqual(got, want) {
			t.Errorf("with %s: got %+v, want %+v", test.more, got, want)
		}
	}
}

func TestIneffectiveSecurityPropertiesCauseAWarning(t *testing.T) {
	for text, want := range map[string]string{
		loginLines:                                              "sasl.jaas.config (line 2) has no effect without security.protocol",
		"ssl.truststore.location=ca.pem":                        "ssl.truststore.location (line 1) has no effect without security.protocol",
		"security_protocol=SSL":                                 "security_protocol (line 1) is not a known Kafka client property, and has no effect; write security.protocol",
		"security.protocol=SSL\nssl.trutstore.location=x":       "ssl.trutstore.location (line 2) is not a known Kafka client property",
		"security.protocol=SSL\nssl.hunter2\\ hunter2=x":        "a property (line 2) is not a known Kafka client property",
		"security.protocol=SSL\nSSL.Keystore.Location=me.pem\n": "write ssl.keystore.location",
	} {
		if got := mustParse(t, text).Warnings; len(got) != 1 || !strings.Contains(got[0], want) || strings.Contains(got[0], "hunter2") {
			t.Errorf("%q: got %q, want one warning with %q and no secret", text, got, want)
		}
	}
}

// The file has the security properties in AdminClientConfig.configNames and AbstractKafkaConfig.CONFIG_DEF of
// Kafka 4.4.0.
func TestAllSecurityPropertiesOfKafkaAreKnown(t *testing.T) {
	names, err := os.ReadFile("testdata/kafka-4.4.0-names.txt")
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.FieldsSeq(string(names)) {
		if !isKnown(name) {
			t.Errorf("isKnown(%q) = false, want true", name)
		}
	}
}

func TestFilesThatCannotBeUsed(t *testing.T) {
	const login = "\nsasl.jaas.config=x.PlainLoginModule required username=u password=secret;"
	const secured = "security.protocol=SSL\n"
	for text, want := range map[string]string{
		"security.protocol=SASL_PLAINTEXT" + login:                                                                        "(Kerberos, the default), which groupctl does not support",
		"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN":                                                          "sasl.jaas.config is missing",
		"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=u\nsasl.password=secret":                   "sasl.username (line 3) is a librdkafka property",
		"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config=x.Y required;":                                "(line 3) must use PlainLoginModule",
		"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config=x.PlainLoginModule required username=secret;": "no username or no password",
		"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.client.callback.handler.class=com.secret.Handler" + login: "names a Java class",
		"security.protocol=TLS":                                                                   "security.protocol (line 1) must be PLAINTEXT",
		secured + "ssl.keystore.location=x.jks":                                                   "ssl.keystore.location (line 2) names a file that cannot be read: " + syscall.ENOENT.Error(),
		secured + "ssl.truststore.type=PEM\nssl.truststore.location=secret":                       "ssl.truststore.location (line 3) names a file that cannot be read",
		secured + "ssl.endpoint.identification.algorithm=none":                                    "use https",
		secured + "ssl.enabled.protocols=TLSv1,SSLv3":                                             "allows neither TLSv1.2 nor TLSv1.3",
		secured + "ssl.cipher.suites=TLS_NONE":                                                    "allows no cipher",
		secured + "ssl.engine.factory.class=com.secret.Insecure":                                  "names a Java class",
		"client.id=a \\\nsecurity.protocol=SSL":                                                   "security.protocol is part of another value, because an earlier line ends in a backslash; remove that backslash (lines 1 to 2)",
		"bootstrap.servers=a:1,\\" + login + "\nsasl.mechanism=PLAIN\nsecurity.protocol=SASL_SSL": "sasl.jaas.config is part of another value",
		"a=secret\\u": "line 1: \\u is not followed by",
	} {
		if c, err := parse([]byte(text), t.TempDir(), noEnvironment); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %+v, %v; want an error with %q and no secret", text, c, err, want)
		}
	}
}

func TestTLSVersionsAndCiphersAreApplied(t *testing.T) {
	const secured = "security.protocol=SSL\n"
	for text, want := range map[string]Config{
		"ssl.enabled.protocols=TLSv1.3":                                                  {MinTLS: 0x0304},
		"ssl.enabled.protocols=TLSv1.1, TLSv1.2":                                         {MaxTLS: 0x0303},
		"ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384":                        {MaxTLS: 0x0303, CipherSuites: []uint16{0xc030}},
		"ssl.cipher.suites=TLS_AES_256_GCM_SHA384":                                       {MinTLS: 0x0304},
		"ssl.cipher.suites=TLS_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384": {CipherSuites: []uint16{0xc030}},
	} {
		got := mustParse(t, secured+text)
		if got.MinTLS != want.MinTLS || got.MaxTLS != want.MaxTLS || !reflect.DeepEqual(got.CipherSuites, want.CipherSuites) {
			t.Errorf("%s: got %+v, want the versions and ciphers of %+v", text, got, want)
		}
	}
}

func TestValuesComeFromConfigProviders(t *testing.T) {
	folder := t.TempDir()
	for name, content := range map[string]string{"secrets.properties": "\xEF\xBB\xBFpassword=from a file\r\n", "password": "from a folder\n"} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(folder) // as in Kafka, a reference cannot contain the colon of a Windows drive
	getenv := func(name string) string { return map[string]string{"PASSWORD": "from the environment"}[name] }
	file := func(password string) string {
		return "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nconfig.providers=f, d,e,vault\n" +
			"config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider\n" +
			"config.providers.d.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n" +
			"config.providers.e.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n" +
			"config.providers.vault.class=com.example.Vault\ngroup.id=${vault:a:b}\n" +
			"sasl.jaas.config=PlainLoginModule required username=u password=\"" + strings.ReplaceAll(password, "@", ".") + "\";\n"
	}
	for password, want := range map[string]string{
		"${f:@/secrets.properties:password}": "from a file",
		"${d:@:password}":                    "from a folder",
		"${e:PASSWORD}, twice ${e:PASSWORD}": "from the environment, twice from the environment",
		"${x:PASSWORD}${}":                   "${x:PASSWORD}${}",
	} {
		c, err := parse([]byte(file(password)), folder, getenv)
		if err != nil || c.Password != want {
			t.Errorf("%s: got %q, %v; want %q", password, c.Password, err, want)
		}
	}
	for password, want := range map[string]string{
		"${f:@/secrets.properties:other}": "a key that is not in the file",
		"${f:@/missing:password}":         "a file that cannot be read: " + syscall.ENOENT.Error(),
		"${d:@:../password}":              "a directory, but the last part of the ${…} reference is not a file name",
		"${e:OTHER}":                      "an environment variable that is not set",
		"${vault:secret/kafka:password}":  "an unsupported provider in config.providers",
	} {
		_, err := parse([]byte(file(password)), folder, getenv)
		if err == nil || !strings.HasPrefix(err.Error(), "sasl.jaas.config (line 9) refers to "+want) {
			t.Errorf("%s: got %v, want an error about %s", password, err, want)
		}
	}
}

func TestEncodingIsNamedIfAStoreCannotBeRead(t *testing.T) {
	for settings, want := range map[string]bool{
		"location=jürgen.p12": true, "location=trusted.p12\nssl.truststore.password=pä": true, "location=missing.p12": false,
	} {
		_, err := parse([]byte("security.protocol=SSL\nssl.truststore."+settings), "testdata/java", noEnvironment)
		if err == nil || strings.Contains(err.Error(), "ISO-8859-1") != want {
			t.Errorf("%s: got %v, want an error with a hint about the encoding: %t", settings, err, want)
		}
	}
}

func TestFileURLOnEachPlatform(t *testing.T) {
	for _, test := range []struct{ goos, address, want string }{
		{"windows", "file:///C:/my%20token", "C:/my token"},
		{"windows", "file:/d:/token", "d:/token"},
		{"windows", "file:///run/token", "/run/token"},
		{"linux", "file:///C:/token", "/C:/token"},
	} {
		address, err := url.Parse(test.address)
		if err != nil {
			t.Fatal(err)
		}
		if got := pathOf(test.goos, address); got != test.want {
			t.Errorf("%s on %s: got %s, want %s", test.address, test.goos, got, test.want)
		}
	}
}

func TestSingleBackslashesInAPathGetAHint(t *testing.T) {
	for path, want := range map[string]bool{`C:\ops\ca.pem`: true, `C:\\ops\\ca.pem`: false, "C:/ops/ca.pem": false} {
		_, err := parse([]byte("security.protocol=SSL\nssl.truststore.location="+path), t.TempDir(), noEnvironment)
		if err == nil || strings.Contains(err.Error(), "backslash") != want {
			t.Errorf("%s: got %v, want an error with a hint about backslashes: %t", path, err, want)
		}
	}
}

package clientfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// supported lists the security properties that groupctl applies.
var supported = []string{
	"security.protocol", "sasl.mechanism", "sasl.jaas.config",
	"ssl.truststore.type", "ssl.truststore.location", "ssl.truststore.certificates", "ssl.truststore.password",
	"ssl.keystore.type", "ssl.keystore.location", "ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.password",
	"ssl.key.password", "ssl.enabled.protocols", "ssl.cipher.suites", "ssl.endpoint.identification.algorithm",
	"sasl.oauthbearer.token.endpoint.url", "sasl.oauthbearer.scope",
	"sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.credentials.client.secret",
}

// irrelevant lists properties, and prefixes that end in a dot, that do not affect groupctl's connection:
// those of brokers, of Kerberos when another mechanism is used, and of the JVM.
var irrelevant = []string{
	"security.providers", "security.inter.broker.protocol", "ssl.protocol", "ssl.provider", "ssl.secure.random.implementation",
	"ssl.keymanager.algorithm", "ssl.trustmanager.algorithm", "ssl.client.auth", "ssl.principal.mapping.rules", "ssl.allow.",
	"sasl.kerberos.", "sasl.login.refresh.", "sasl.login.retry.", "sasl.login.connect.", "sasl.login.read.",
	"sasl.enabled.mechanisms", "sasl.mechanism.inter.broker.protocol", "sasl.mechanism.controller.protocol", "sasl.server.",
	"sasl.oauthbearer.",
}

// classes maps the properties that name a Java class to the classes that groupctl has an equivalent of. Any
// other class may be required to authenticate.
var classes = map[string][]string{
	"ssl.engine.factory.class":             {"DefaultSslEngineFactory"},
	"sasl.login.class":                     {"DefaultLogin"},
	"sasl.login.callback.handler.class":    {"OAuthBearerLoginCallbackHandler"},
	"sasl.oauthbearer.jwt.retriever.class": {"DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "FileJwtRetriever"},
	"sasl.client.callback.handler.class":   {"SaslClientCallbackHandler", "IAMClientCallbackHandler"},
}

// overlooked returns warnings for unknown properties that look like security settings. Kafka's tools ignore
// them, so they are not errors, but the user must not rely on them.
func (r *reader) overlooked(about ...string) (warnings []string) {
	for _, key := range slices.Sorted(maps.Keys(r.properties)) {
		plain := strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(key))
		if first, _, _ := strings.Cut(plain, "."); !slices.Contains(about, first) || isKnown(key) {
			continue
		}
		name, instead := key, ""
		if slices.Contains(supported, plain) {
			instead = "; write " + plain
		}
		if strings.Trim(plain, "abcdefghijklmnopqrstuvwxyz.") != "" || len(plain) > 60 {
			name = "a property" // it may be a misplaced password
		}
		warnings = append(warnings, fmt.Sprintf("%s is not a known Kafka client property, and has no effect%s", r.properties[key].where(name), instead))
	}
	return warnings
}

// joined returns an error if a stray trailing backslash made a security property part of the previous value,
// which would silently drop it.
func (r *reader) joined() error {
	if strings.EqualFold(r.get("security.protocol"), "PLAINTEXT") {
		return nil // security is explicitly disabled
	}
	for _, key := range slices.Sorted(maps.Keys(r.properties)) {
		p := r.properties[key]
		if p.first == p.last {
			continue
		}
		for _, lost := range supported {
			if key == "sasl.jaas.config" && strings.HasPrefix(lost, "ssl.") {
				continue // login module options have these names too
			}
			_, after, found := strings.Cut(p.value, lost)
			after = strings.TrimLeft(after, " \t\f")
			if found && !r.has(lost) && (strings.HasPrefix(after, "=") || strings.HasPrefix(after, ":")) {
				return fmt.Errorf("%s is part of another value, because an earlier line ends in a backslash; remove that backslash (lines %d to %d)", lost, p.first, p.last)
			}
		}
	}
	return nil
}

func isKnown(key string) bool {
	_, isClass := classes[key]
	return isClass || slices.Contains(supported, key) ||
		slices.ContainsFunc(irrelevant, func(prefix string) bool {
			if strings.HasSuffix(prefix, ".") {
				return strings.HasPrefix(key, prefix)
			}
			return key == prefix
		})
}

// otherClass returns an error if the property names a class that groupctl has no equivalent of.
func (r *reader) otherClass(key, instead string) error {
	class := r.get(key)
	if class == "" || slices.Contains(classes[key], class[strings.LastIndexByte(class, '.')+1:]) {
		return nil
	}
	return fmt.Errorf("%s names a Java class, which groupctl cannot run; %s", r.where(key), instead)
}

func (r *reader) otherClasses() error {
	for _, key := range slices.Sorted(maps.Keys(classes)) {
		if !strings.HasPrefix(key, "sasl.") {
			continue
		}
		instead := "use a copy of the file without it, if the brokers accept clients without that class"
		if key == "sasl.login.callback.handler.class" {
			instead = "use a copy of the file without it, and pass --token-url, --token-file or --token-command; Amazon MSK also accepts --sasl aws_msk_iam"
		}
		if err := r.otherClass(key, instead); err != nil {
			return err
		}
	}
	return nil
}

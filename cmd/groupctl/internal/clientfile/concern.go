package clientfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// supported are the properties of security that are heeded.
var supported = []string{
	"security.protocol", "sasl.mechanism", "sasl.jaas.config",
	"ssl.truststore.type", "ssl.truststore.location", "ssl.truststore.certificates", "ssl.truststore.password",
	"ssl.keystore.type", "ssl.keystore.location", "ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.password",
	"ssl.key.password", "ssl.enabled.protocols", "ssl.cipher.suites", "ssl.endpoint.identification.algorithm",
	"sasl.oauthbearer.token.endpoint.url", "sasl.oauthbearer.scope",
	"sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.credentials.client.secret",
}

// indifferent are properties, or beginnings of them, that change nothing for a connection
// from here: of brokers, of Kerberos beside another mechanism, and of the inside of a JVM.
var indifferent = []string{
	"security.providers", "security.inter.broker.protocol", "ssl.protocol", "ssl.provider", "ssl.secure.random.implementation",
	"ssl.keymanager.algorithm", "ssl.trustmanager.algorithm", "ssl.client.auth", "ssl.principal.mapping.rules", "ssl.allow.",
	"sasl.kerberos.", "sasl.login.refresh.", "sasl.login.retry.", "sasl.login.connect.", "sasl.login.read.",
	"sasl.enabled.mechanisms", "sasl.mechanism.inter.broker.protocol", "sasl.mechanism.controller.protocol", "sasl.server.",
	"sasl.oauthbearer.",
}

// classes are properties that put a class of Java in the place of Kafka's own, and those that
// groupctl has an equal of. Another one may be what lets the client in.
var classes = map[string][]string{
	"ssl.engine.factory.class":             {"DefaultSslEngineFactory"},
	"sasl.login.class":                     {"DefaultLogin"},
	"sasl.login.callback.handler.class":    {"OAuthBearerLoginCallbackHandler"},
	"sasl.oauthbearer.jwt.retriever.class": {"DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "FileJwtRetriever"},
	"sasl.client.callback.handler.class":   {"SaslClientCallbackHandler", "IAMClientCallbackHandler"},
}

// overlooked returns what is to be said of properties that look like security and have no
// effect. Kafka's tools pass over them, so that they are no error; but nobody is to believe
// in security that is not there.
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
			name = "a property" // it may be a password that slipped into this place
		}
		warnings = append(warnings, fmt.Sprintf("%s is not a known Kafka client property, and has no effect%s", r.properties[key].where(name), instead))
	}
	return warnings
}

// joined returns an error if a backslash too many at the end of a line made a property of
// security part of the value before it, so that it would be dropped in silence.
func (r *reader) joined() error {
	if strings.EqualFold(r.get("security.protocol"), "PLAINTEXT") {
		return nil // the file says that it wants none
	}
	for _, key := range slices.Sorted(maps.Keys(r.properties)) {
		p := r.properties[key]
		if p.first == p.last {
			continue
		}
		for _, lost := range supported {
			if key == "sasl.jaas.config" && strings.HasPrefix(lost, "ssl.") {
				continue // options of a login module have these names too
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
		slices.ContainsFunc(indifferent, func(beginning string) bool {
			return key == beginning || strings.HasSuffix(beginning, ".") && strings.HasPrefix(key, beginning)
		})
}

// otherClass returns an error if the file wants a class that groupctl has no equal of.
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

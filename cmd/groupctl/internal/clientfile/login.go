package clientfile

import (
	"fmt"
	"strings"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/msk"
)

// Credentials are a user name and its secret.
type Credentials struct {
	User, Password string
	// Token means that these are the ID and HMAC of a delegation token.
	Token bool
}

// Mechanisms are the supported SASL mechanisms, spelled as for --sasl.
var Mechanisms = []string{"plain", "scram-sha-256", "scram-sha-512", "oauthbearer", "aws_msk_iam"}

// modules are the login modules of each mechanism.
var modules = map[string]string{
	"PLAIN": "PlainLoginModule", "SCRAM-SHA-256": "ScramLoginModule", "SCRAM-SHA-512": "ScramLoginModule",
	"OAUTHBEARER": "OAuthBearerLoginModule", "AWS_MSK_IAM": "IAMLoginModule",
}

// passwordModules are the full names of the modules that take a user and a password.
var passwordModules = map[string]string{
	"PlainLoginModule": "org.apache.kafka.common.security.plain.PlainLoginModule",
	"ScramLoginModule": "org.apache.kafka.common.security.scram.ScramLoginModule",
}

// login reads the SASL mechanism and its credentials.
func (c *Config) login(r *reader) error {
	c.Mechanism = strings.ToUpper(r.get("sasl.mechanism"))
	switch module := modules[c.Mechanism]; {
	case module != "":
	case c.Mechanism == "" && r.has("sasl.mechanisms"):
		return fmt.Errorf("%s is a librdkafka property; use the file for Java clients, or rename it to sasl.mechanism", r.where("sasl.mechanisms"))
	case c.Mechanism == "":
		return fmt.Errorf("sasl.mechanism is GSSAPI (Kerberos, the default), which groupctl does not support; add that property, with one of %s", strings.ToUpper(strings.Join(Mechanisms, ", ")))
	case c.Mechanism == "GSSAPI":
		return fmt.Errorf("sasl.mechanism is GSSAPI (Kerberos), which groupctl does not support; use a listener with one of %s", strings.ToUpper(strings.Join(Mechanisms, ", ")))
	default:
		return fmt.Errorf("%s is not supported by groupctl; use one of %s", r.where("sasl.mechanism"), strings.ToUpper(strings.Join(Mechanisms, ", ")))
	}
	if err := r.otherClasses(); err != nil {
		return err
	}
	entry, err := r.entry(c.Mechanism)
	if err != nil {
		return err
	}
	switch c.Mechanism {
	case "OAUTHBEARER":
		return c.tokens(r, entry)
	case "AWS_MSK_IAM":
		c.AWS = identity(entry)
		return nil
	}
	c.Credentials, err = r.credentials(entry)
	return err
}

// entry reads sasl.jaas.config.
func (r *reader) entry(mechanism string) (login, error) {
	const key = "sasl.jaas.config"
	switch {
	case r.has(key):
	case r.has("sasl.username") && passwordModules[modules[mechanism]] != "":
		return login{}, fmt.Errorf(`%s is a librdkafka property; for Kafka's tools and groupctl, add: %s=%s required username="USER" password="PASSWORD";`,
			r.where("sasl.username"), key, passwordModules[modules[mechanism]])
	default:
		return login{}, fmt.Errorf("%s is missing; groupctl does not read the java.security.auth.login.config file, so copy its entry into this property", key)
	}
	entry, err := parseJAAS(r.get(key))
	if err != nil {
		return entry, fmt.Errorf("%s cannot be read: %w", r.where(key), err)
	}
	if entry.module != modules[mechanism] {
		return entry, fmt.Errorf("%s must use %s for this sasl.mechanism", r.where(key), modules[mechanism])
	}
	return entry, nil
}

func (r *reader) credentials(entry login) (Credentials, error) {
	found := Credentials{entry.options["username"], entry.options["password"], strings.EqualFold(entry.options["tokenauth"], "true")}
	if found.User == "" || found.Password == "" {
		return found, fmt.Errorf("%s has no username or no password", r.where("sasl.jaas.config"))
	}
	return found, nil
}

// identity reads the options of AWS's login module, except those for retries and logging.
func identity(entry login) msk.Identity {
	option := func(name string) string { return entry.options[name] }
	return msk.Identity{
		Profile: option("awsProfileName"),
		Role:    option("awsRoleArn"), RoleSession: option("awsRoleSessionName"), ExternalID: option("awsRoleExternalId"),
		KeyID: option("awsRoleAccessKeyId"), Key: option("awsRoleSecretAccessKey"), SessionToken: option("awsRoleSessionToken"),
		TokenRegion: option("awsStsRegion"),
	}
}

package clientfile

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"runtime"
	"strings"
)

// OAuth is the token source for OAUTHBEARER: one of Endpoint, File and Command. With Endpoint, the
// user and password are the client id and client secret.
type OAuth struct {
	Endpoint, File string
	Command        string // a shell command; Kafka's files cannot set one
	Scope          string
	// Extensions are sent to the brokers with the token (RFC 7628).
	Extensions map[string]string
	// CA holds additional root certificates for the endpoint, in PEM.
	CA []byte
}

// tokens reads the settings of Kafka's OAuthBearerLoginCallbackHandler. Properties take precedence over login
// module options.
func (c *Config) tokens(r *reader, entry login) error {
	const endpoint = "sasl.oauthbearer.token.endpoint.url"
	c.OAuth.Scope = cmp.Or(r.get("sasl.oauthbearer.scope"), entry.options["scope"])
	for name, value := range entry.options {
		if extension, ok := strings.CutPrefix(name, "extension_"); ok {
			if c.OAuth.Extensions == nil {
				c.OAuth.Extensions = map[string]string{}
			}
			c.OAuth.Extensions[extension] = value
		}
	}
	address, err := url.Parse(r.get(endpoint))
	switch {
	case !r.has(endpoint):
		return nil // flags may supply the token source
	case err != nil:
		return fmt.Errorf("%s is not a valid URL", r.where(endpoint))
	case address.Scheme == "file":
		c.OAuth.File = pathOf(runtime.GOOS, address)
		return nil
	}
	c.OAuth.Endpoint = r.get(endpoint)
	c.User = cmp.Or(r.get("sasl.oauthbearer.client.credentials.client.id"), entry.options["clientId"])
	c.Password = cmp.Or(r.get("sasl.oauthbearer.client.credentials.client.secret"), entry.options["clientSecret"])
	if c.User == "" || c.Password == "" {
		return fmt.Errorf("%s has no clientId or no clientSecret", r.where("sasl.jaas.config"))
	}
	// The endpoint's truststore is configured in the login module too.
	secured := r.with(map[string]property{})
	for name, value := range entry.options {
		secured.properties[name] = property{value: value}
	}
	trusted, err := secured.store("truststore", "")
	if err != nil {
		return fmt.Errorf("%s: %w", r.where("sasl.jaas.config"), err)
	}
	c.OAuth.CA = append(trusted.authorities, NormalPEM(secured.get("ssl.truststore.certificates"))...)
	return nil
}

var startsWithDrive = regexp.MustCompile(`^/[A-Za-z]:`)

// pathOf returns the path that a file URL names on a system.
func pathOf(goos string, file *url.URL) string {
	if goos == "windows" && startsWithDrive.MatchString(file.Path) {
		return file.Path[1:]
	}
	return file.Path
}

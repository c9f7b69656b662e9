package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/clientfile"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/msk"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/token"
)

// tokenFlags say where the tokens of OAUTHBEARER come from.
type tokenFlags struct {
	url, file, command, scope, extensions string
}

func (f *tokenFlags) addTo(flags *pflag.FlagSet) {
	flags.StringVar(&f.url, "token-url", "", "with --sasl oauthbearer: the token endpoint; --user is the client id and --password-file has the client secret")
	flags.StringVar(&f.file, "token-file", "", "with --sasl oauthbearer: a file with the token, read again for each authentication")
	flags.StringVar(&f.command, "token-command", "", "with --sasl oauthbearer: a command that prints a token, or a token endpoint's JSON response")
	flags.StringVar(&f.scope, "token-scope", "", "the scope to request from --token-url")
	flags.StringVar(&f.extensions, "sasl-extensions", "", "with --sasl oauthbearer: SASL extensions, as name=value,name=value")
}

// over puts the flags in the place of what the client configuration says.
func (f *tokenFlags) over(o *clientfile.OAuth) error {
	sources := 0
	for _, source := range []string{f.url, f.file, f.command} {
		if source != "" {
			sources++
		}
	}
	switch sources {
	case 0:
	case 1:
		o.Endpoint, o.File, o.Command = f.url, f.file, f.command
	default:
		return &usageError{"use only one of --token-url, --token-file and --token-command"}
	}
	o.Scope = cmp.Or(f.scope, o.Scope)
	if f.extensions == "" {
		return nil
	}
	o.Extensions = map[string]string{}
	for _, extension := range strings.Split(f.extensions, ",") {
		name, value, found := strings.Cut(extension, "=")
		if !found {
			return &usageError{"invalid --sasl-extensions: use name=value,name=value"}
		}
		o.Extensions[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}
	return nil
}

// login takes over the flags that say who logs in.
func (s *session) login(c *clientfile.Config) error {
	f := &s.security
	switch {
	case f.mechanism == "" && f.user == "" && f.passwordFile == "" && f.token == (tokenFlags{}):
		return nil
	case f.mechanism == "" && c.Mechanism == "":
		return &usageError{"--user, --password-file and --token-… need --sasl; add --sasl " + mechanisms()}
	}
	c.AsKafkaReads = nil
	if f.mechanism != "" {
		c.Mechanism = strings.ToUpper(f.mechanism)
		if !slices.Contains(clientfile.Mechanisms, strings.ToLower(f.mechanism)) {
			return unsupported(c.Mechanism)
		}
	}
	switch {
	case c.Mechanism == "OAUTHBEARER":
		if err := f.token.over(&c.OAuth); err != nil || c.OAuth.Endpoint == "" {
			return err
		}
	case f.token != (tokenFlags{}):
		return &usageError{"--token-… and --sasl-extensions need --sasl oauthbearer"}
	case c.Mechanism == "AWS_MSK_IAM" && f.user == "" && f.passwordFile == "":
		return nil
	case c.Mechanism == "AWS_MSK_IAM":
		return &usageError{"--sasl aws_msk_iam uses your AWS credentials; remove --user and --password-file, and set AWS_PROFILE"}
	}
	if f.user != "" {
		c.Credentials = clientfile.Credentials{User: f.user}
	}
	if c.User == "" {
		return &usageError{"no user to authenticate as; pass --user"}
	}
	switch {
	case f.passwordFile != "":
		text, err := textfile.Read(f.passwordFile)
		if err != nil {
			return &usageError{fmt.Sprintf("cannot read --password-file: %v; use a file that contains only the password", err)}
		}
		c.Password = strings.TrimRight(text, "\n")
	case c.Password == "":
		c.Password = s.getenv(passwordVariable)
	}
	if c.Password == "" {
		return &usageError{fmt.Sprintf("no password for %q; set %s or pass --password-file", c.User, passwordVariable)}
	}
	return nil
}

// mechanisms are the names that --sasl takes.
func mechanisms() string {
	last := len(clientfile.Mechanisms) - 1
	return strings.Join(clientfile.Mechanisms[:last], ", ") + " or " + clientfile.Mechanisms[last]
}

func saslMechanism(ctx context.Context, c clientfile.Config, broker string) (sasl.Mechanism, error) {
	switch c.Mechanism {
	case "PLAIN":
		return plain.Auth{User: c.User, Pass: c.Password}.AsMechanism(), nil
	case "SCRAM-SHA-256":
		return scram.Auth{User: c.User, Pass: c.Password, IsToken: c.Token}.AsSha256Mechanism(), nil
	case "SCRAM-SHA-512":
		return scram.Auth{User: c.User, Pass: c.Password, IsToken: c.Token}.AsSha512Mechanism(), nil
	case "OAUTHBEARER":
		return bearer(c)
	case "AWS_MSK_IAM":
		mechanism, err := msk.Mechanism(ctx, c.AWS, broker)
		if err != nil {
			return nil, &loginError{err}
		}
		return mechanism, nil
	}
	return nil, unsupported(c.Mechanism)
}

func unsupported(mechanism string) error {
	return &usageError{fmt.Sprintf("the SASL mechanism %q is not supported; use %s", mechanism, mechanisms())}
}

// bearer logs in with tokens. A client that runs for long gets new ones.
func bearer(c clientfile.Config) (sasl.Mechanism, error) {
	var source token.Source
	switch {
	case c.OAuth.File != "":
		source = token.FromFile(c.OAuth.File)
	case c.OAuth.Command != "":
		source = token.FromCommand(c.OAuth.Command)
	case c.OAuth.Endpoint == "":
		return nil, &usageError{"OAUTHBEARER needs a token; pass --token-url, --token-file or --token-command, or set sasl.oauthbearer.token.endpoint.url in the client configuration"}
	default:
		client := token.Client{URL: c.OAuth.Endpoint, ID: c.User, Secret: c.Password, Scope: c.OAuth.Scope, CA: append(c.OAuth.CA, c.CA...)}
		if err := client.Check(); err != nil {
			return nil, &usageError{err.Error()}
		}
		source = client.Source()
	}
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		text, err := source(ctx)
		return oauth.Auth{Token: text, Extensions: c.OAuth.Extensions}, err
	}), nil
}

// loginError is that there is nothing to log in with, such as a token.
type loginError struct{ cause error }

func (e *loginError) Error() string { return "cannot authenticate: " + e.cause.Error() }
func (e *loginError) Unwrap() error { return e.cause }

// mechanism returns how to log in. What is fetched for that is fetched here once: if a token
// endpoint refuses, the client would only say that no broker can be dialed.
func (s *session) mechanism(ctx context.Context, config clientfile.Config, seed string) (sasl.Mechanism, error) {
	if _, _, err := net.SplitHostPort(seed); err != nil {
		seed = net.JoinHostPort(strings.Trim(seed, "[]"), "9092") // as kgo does
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	mechanism, err := saslMechanism(ctx, config, seed)
	if err != nil || config.Mechanism != "OAUTHBEARER" && config.Mechanism != "AWS_MSK_IAM" {
		return mechanism, err
	}
	if _, _, err := mechanism.Authenticate(ctx, seed); err != nil {
		return nil, &loginError{err}
	}
	return mechanism, nil
}

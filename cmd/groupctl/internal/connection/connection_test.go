package connection

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/settings"
)

func TestAddresses(t *testing.T) {
	got, err := ParseAddresses([]string{" a ", "", "b:9092", "10.0.0.1:1", "::1", "[::1]", "[::1]:65535", "grüße:1"})
	if want := []string{"a", "b:9092", "10.0.0.1:1", "::1", "[::1]", "[::1]:65535", "grüße:1"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and error %v, want %v", got, err, want)
	}
	for _, bad := range []string{"a:", "a:9092x", "a:65536", "a:-1", "a:+1", "a:0", ":1", "a b:1", "a:1:2", "[::1", "[::1]x", "[::1]9", "[a]:1", "u@a:1", "http://a"} {
		if got, err := ParseAddresses([]string{bad}); err == nil {
			t.Errorf("ParseAddresses(%q) = %q, want an error", bad, got)
		}
	}
}

func TestAddressErrorsShowNoPassword(t *testing.T) {
	for _, list := range []string{"kafka://ops:hunter2@host:9092", "ops:hunter2,more@host"} {
		if _, err := ParseAddresses(strings.Split(list, ",")); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want an error without the password", list, err)
		}
	}
}

func TestArgsRepeatTheConnectionWithoutSecrets(t *testing.T) {
	environment := map[string]string{BootstrapVariable: "other:9092", configVariable: "other.properties"}
	for _, test := range []struct{ args, want string }{
		{"", ""},
		{"-b kafka:9092", "-b kafka:9092"},
		{"--config client.properties", "--config=client.properties"},
		{"--tls --sasl plain --user ops --password-file secret", "--tls=true --sasl=plain --user=ops --password-file=secret"},
		{"--token-url https://id/token --token-scope kafka --token-command print-secret --sasl-extensions key=secret", "--token-url=https://id/token --token-scope=kafka"},
		{"--token-url https://me:secret@id/token", ""},
	} {
		command := &cobra.Command{Use: "groupctl"}
		sources := settings.New(func(name string) string { return environment[name] })
		connector := New(Config{Settings: sources})
		sources.AddFlags(command.PersistentFlags())
		connector.AddFlags(command.PersistentFlags())
		if err := errors.Join(command.ParseFlags(strings.Fields(test.args)), sources.Fill(command)); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(connector.Args(), " "); got != test.want {
			t.Errorf("%q: got %q, want %q", test.args, got, test.want)
		}
	}
}

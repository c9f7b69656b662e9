package clientfile

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestLibrdkafkaFileIsReadAfterFollowingTheAdvice(t *testing.T) {
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-512"} {
		file := "security.protocol=SASL_SSL\nsasl.mechanisms=" + mechanism + "\nsasl.username=ops\nsasl.password=secret\n"
		adviceAfter := func(step string) string {
			_, err := parse([]byte(file), ".", os.Getenv)
			_, advice, found := strings.Cut(fmt.Sprint(err), step)
			if !found {
				t.Fatalf("got %v, want an error with %q", err, step)
			}
			return advice
		}
		file = strings.Replace(file, "sasl.mechanisms", adviceAfter("rename it to "), 1)
		file += strings.NewReplacer("USER", "ops", "PASSWORD", "secret").Replace(adviceAfter("add: "))

		c, err := parse([]byte(file), ".", os.Getenv)
		if err != nil || c.Mechanism != mechanism || c.User != "ops" || c.Password != "secret" {
			t.Errorf("got %+v and %v, want the login of ops with %s", c, err, mechanism)
		}
	}
}

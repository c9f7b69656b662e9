package image

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"testing"

	"github.com/moby/moby/api/pkg/authconfig"
	"github.com/moby/moby/client"
)

const (
	testRegistry   = "127.0.0.1:36500"
	testPrefix     = testRegistry + "/hub"
	prefixVariable = "TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX"
)

// TestMain keeps testcontainers away from the developer's engine, logins and mirror.
func TestMain(m *testing.M) {
	engine := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }))
	defer engine.Close()
	os.Setenv("DOCKER_HOST", "tcp://"+engine.Listener.Addr().String())
	os.Setenv("DOCKER_AUTH_CONFIG", fmt.Sprintf(`{"auths":{%q:{"username":"user","password":"test"}}}`, testRegistry))
	if os.Getenv(prefixVariable) != testPrefix {
		os.Unsetenv(prefixVariable)
	}
	m.Run()
}

// A loginEngine notes the user of the last pull.
type loginEngine struct {
	fakeEngine
	user string
}

func (e *loginEngine) ImagePull(ctx context.Context, ref string, options client.ImagePullOptions) (client.ImagePullResponse, error) {
	credentials, err := authconfig.Decode(options.RegistryAuth)
	if err != nil {
		return nil, err
	}
	e.user = credentials.Username
	return e.fakeEngine.ImagePull(ctx, ref, options)
}

func TestEnsureUsesTheMirrorAndItsLogin(t *testing.T) {
	if os.Getenv(prefixVariable) == "" { // testcontainers reads its settings once per process
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), prefixVariable+"="+testPrefix)
		if output, err := child.CombinedOutput(); err != nil {
			t.Errorf("got %v, want success:\n%s", err, output)
		}
		return
	}

	t.Setenv("PATH", t.TempDir()) // so that nothing is built
	for _, test := range []struct{ variable, ref, user string }{
		{"", testPrefix + "/apache/kafka:" + DefaultVersion, "user"},
		{testRegistry + "/kafka:1", testRegistry + "/kafka:1", "user"},
		{"other.example/kafka:1", "other.example/kafka:1", ""},
	} {
		t.Setenv("KAFKA_IMAGE", test.variable)
		var engine loginEngine
		_, _ = Ensure(t.Context(), &engine, "", nil) // the fake fails every pull
		if len(engine.pulled) != 1 || engine.pulled[0] != test.ref || engine.user != test.user {
			t.Errorf("got pulls of %q as %q, want %q as %q", engine.pulled, engine.user, test.ref, test.user)
		}
	}

	built := testPrefix + "/groupkit/kafka:3.9.2"
	engine := &fakeEngine{images: map[string]string{built: recipeHash("3.9.2")}}
	if got, err := Ensure(t.Context(), engine, "3.9.2", nil); got != built {
		t.Errorf("got %q and %v, want %q", got, err, built)
	}
}

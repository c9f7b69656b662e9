package web

import (
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/playground"
)

func start(t *testing.T) *playground.Engine {
	t.Helper()
	e, err := playground.Start(5)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { e.Close() })
	return e
}

func TestOnlyThePageIsAnswered(t *testing.T) {
	const address = "127.0.0.1:8080"
	handler := Handler(start(t), address)
	for _, test := range []struct {
		what, host, path string
		header           http.Header
		want             int
	}{
		{"the page", address, "/", nil, 200},
		{"its own action", address, "/do", http.Header{"Origin": {"http://" + address}, "Sec-Fetch-Site": {"same-origin"}}, 204},
		{"another name of this machine", "localhost:8080", "/", nil, 403},
		{"another host", "example.com", "/", nil, 403},
		{"another page's action", address, "/do", http.Header{"Origin": {"http://example.com"}}, 403},
		{"a page without an origin", address, "/do", http.Header{"Origin": {"null"}}, 403},
		{"a picture on another page", address, "/updates", http.Header{"Sec-Fetch-Site": {"cross-site"}}, 403},
		{"another path", address, "/etc", nil, 404},
		{"a file beside the page", address, "/..%2fserve.go", nil, 404},
	} {
		method, body := "GET", ""
		if test.path == "/do" {
			method, body = "POST", `{"do":"unclean","on":true}`
		}
		request := httptest.NewRequest(method, test.path, strings.NewReader(body))
		request.Host = test.host
		for name, values := range test.header {
			request.Header[name] = values
		}
		answer := httptest.NewRecorder()
		handler.ServeHTTP(answer, request)
		if answer.Code != test.want {
			t.Errorf("%s: %d, want %d: %s", test.what, answer.Code, test.want, answer.Body)
		}
	}
}

// The manual links to every step of the tour, with its question.
func TestTheManualLinksToTheTour(t *testing.T) {
	manual, err := os.ReadFile("../../../../docs/concepts/elections.md")
	if err != nil {
		t.Fatal(err)
	}
	var steps, links []string
	for _, step := range playground.Steps() {
		steps = append(steps, step.ID+": "+step.Question)
	}
	for _, link := range regexp.MustCompile(`\(http://127\.0\.0\.1:(\d+)/#(\w+)\) \| (.*) \|`).FindAllStringSubmatch(string(manual), -1) {
		if link[1] != strconv.Itoa(port) {
			t.Errorf("a link leads to port %s", link[1])
		}
		links = append(links, link[2]+": "+link[3])
	}
	if !slices.Equal(steps, links) {
		t.Errorf("the steps are\n%q, and the links\n%q", steps, links)
	}
}

func TestActionsThatAreRefused(t *testing.T) {
	handler := Handler(start(t), "example.com") // which httptest asks for
	for body, want := range map[string]int{
		"":                                  400,
		"{":                                 400,
		`{"do":"dance"}`:                    409,
		`{"do":"kill","broker":9}`:          409,
		`"` + strings.Repeat("x", 5000):     400,
		`{"do":"kill","broker":"<b>1</b>"}`: 400,
	} {
		answer := httptest.NewRecorder()
		handler.ServeHTTP(answer, httptest.NewRequest("POST", "/do", strings.NewReader(body)))
		if answer.Code != want {
			t.Errorf("%.30q: %d, want %d", body, answer.Code, want)
		}
	}
}

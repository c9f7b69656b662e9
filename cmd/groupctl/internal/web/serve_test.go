package web

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/playground"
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

func TestOnlySameOriginRequestsAreServed(t *testing.T) {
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
		{"a file outside the page", address, "/..%2fserve.go", nil, 404},
	} {
		method, body := "GET", ""
		if test.path == "/do" {
			method, body = "POST", `{"do":"unclean","on":true}`
		}
		request := httptest.NewRequest(method, test.path, strings.NewReader(body))
		request.Host = test.host
		maps.Copy(request.Header, test.header)
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, request)
		if response.Code != test.want {
			t.Errorf("%s: got status %d, want %d: %s", test.what, response.Code, test.want, response.Body)
		}
	}
}

func TestInvalidActionsAreRejected(t *testing.T) {
	handler := Handler(start(t), "example.com") // httptest's default host
	for body, want := range map[string]int{
		"":                                  400,
		"{":                                 400,
		`{"do":"dance"}`:                    409,
		`{"do":"kill","broker":9}`:          409,
		`"` + strings.Repeat("x", 5000):     400,
		`{"do":"kill","broker":"<b>1</b>"}`: 400,
	} {
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, httptest.NewRequest("POST", "/do", strings.NewReader(body)))
		if response.Code != want {
			t.Errorf("%.30q: got status %d, want %d", body, response.Code, want)
		}
	}
}

func TestUpdatesContinueOnlyWithinOneRun(t *testing.T) {
	handler := Handler(start(t), "example.com")
	get := func(query string) *httptest.ResponseRecorder {
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, httptest.NewRequest("GET", "/updates?"+query, nil))
		return response
	}
	run := get("").Header().Get("Run")
	for query, want := range map[string]int{
		"since=1&run=" + run:  204, // an engine without a producer stays at version 1
		"since=1&run=earlier": 200,
		"since=x&run=" + run:  200,
	} {
		response := get(query)
		full := strings.Contains(response.Body.String(), `"steps"`)
		if response.Code != want || full != (want == 200) {
			t.Errorf("%s: got status %d and %q, want %d, and the full state with 200", query, response.Code, response.Body, want)
		}
	}
}

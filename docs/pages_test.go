// Package docs checks the manual against the code: snippets compile, and the links, tests and files that it
// names exist.
package docs

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// pages returns the text of every page, by its path from the repository root.
func pages(t *testing.T) map[string]string {
	t.Helper()
	paths, err := filepath.Glob("*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, folder := range []string{"*", "..", "../assign", "../examples/outbox", "../inspect", "../integration", "../member", "../simulate", "../cmd/groupctl"} {
		more, err := filepath.Glob(folder + "/*.md")
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, more...)
	}
	text := make(map[string]string)
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		name, err := filepath.Rel("..", filepath.Join("../docs", path))
		if err != nil {
			t.Fatal(err)
		}
		text[name] = string(content)
	}
	if len(text) < 10 {
		t.Fatalf("found %d pages, want at least 10", len(text))
	}
	return text
}

// imports are the packages that snippets may use, by their names in code.
var imports = map[string]string{
	"act":        "github.com/groupkit/groupkit/inspect/act",
	"assign":     "github.com/groupkit/groupkit/assign",
	"assigntest": "github.com/groupkit/groupkit/assign/assigntest",
	"maps":       "maps",
	"cmp":        "cmp",
	"context":    "context",
	"errors":     "errors",
	"fmt":        "fmt",
	"http":       "net/http",
	"inspect":    "github.com/groupkit/groupkit/inspect",
	"json":       "encoding/json",
	"kerr":       "github.com/twmb/franz-go/pkg/kerr",
	"kgo":        "github.com/twmb/franz-go/pkg/kgo",
	"live":       "github.com/groupkit/groupkit/inspect/live",
	"math":       "math",
	"member":     "github.com/groupkit/groupkit/member",
	"membertest": "github.com/groupkit/groupkit/member/membertest",
	"os":         "os",
	"predict":    "github.com/groupkit/groupkit/inspect/predict",
	"scram":      "github.com/twmb/franz-go/pkg/sasl/scram",
	"signal":     "os/signal",
	"slices":     "slices",
	"slog":       "log/slog",
	"sql":        "database/sql",
	"transact":   "github.com/groupkit/groupkit/member/transact",
	"strconv":    "strconv",
	"strings":    "strings",
	"sync":       "sync",
	"syscall":    "syscall",
	"testing":    "testing",
	"time":       "time",
}

// given declares the names that snippets use without defining them.
const given = `package snippets

import (
	"context"
	"database/sql"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/member"
)

var (
	ctx       context.Context
	client    *kgo.Client
	db        *sql.DB
	t         *testing.T
	config    member.Config
oldBalancer kgo.GroupBalancer
	byPriority assign.Assignor
	tenants   assign.Assignor
	m         *member.Member
	election  *member.Election
	in        *inspect.Inspector
	anHourAgo time.Time

	book           func(context.Context, *sql.Tx, *kgo.Record) error
	enrich         func([]byte) []byte
	handle         func(context.Context, []*kgo.Record) error
	lead           func(context.Context, member.Term) error
	loadSnapshot   func(context.Context, string, int32) (member.PartitionHandler, error)
	process        func(context.Context, *kgo.Record) error
	insert         func(context.Context, []*kgo.Record) error
	publishAsync   func(context.Context, []byte, func(error))
	claim          func(context.Context, member.Term) (int64, error)
	report         func(context.Context, int64) error
	fenced         func(context.Context, int64, func(context.Context, *sql.Tx) error) error
	writeReport    func(context.Context, *sql.Tx, time.Time) error
	runTask        func(context.Context, int32, member.FencingToken)

	// Stand-ins for packages of other modules.
	otel struct {
		Instrument func(*member.Config)
		Monitor    func(group string) member.Monitor
		Watch      func(*member.Member) (interface{ Unregister() error }, error)
	}
	prom       struct{ New func(group string) *promMetrics }
	prometheus struct{ MustRegister func(*promMetrics) }
	promhttp   struct{ Handler func() http.Handler }
)

type promMetrics struct {
	Observe func(member.Event)
	Monitor member.Monitor
	Watch   func(*member.Member)
}
`

var goFence = regexp.MustCompile("(?ms)^```go\n(.*?)^```$")

// TestSnippetsCompile builds each Go snippet as the body of a function, or at the top level if it declares methods.
func TestSnippetsCompile(t *testing.T) {
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	overlay := map[string]string{}
	add := func(name, code string) {
		path := filepath.Join(folder, name)
		if err := os.WriteFile(path, []byte(code), 0o600); err != nil {
			t.Fatal(err)
		}
		overlay[filepath.Join(root, "docs", "snippets", name)] = path
	}
	add("given.go", given)
	for page, text := range pages(t) {
		for _, at := range goFence.FindAllStringSubmatchIndex(text, -1) {
			if isExcerpt(t, page, text[at[2]:at[3]]) {
				continue
			}
			line := 1 + strings.Count(text[:at[2]], "\n")
			code, err := program(text[at[2]:at[3]], page, line)
			if err != nil {
				t.Errorf("%s:%d: %v", page, line, err)
				continue
			}
			add(fmt.Sprintf("%s_%d.go", strings.ReplaceAll(strings.TrimSuffix(page, ".md"), "/", "_"), line), code)
		}
	}
	if len(overlay) < 5 {
		t.Fatalf("found %d snippets, want at least 5", len(overlay)-1)
	}
	list, err := json.Marshal(map[string]any{"Replace": overlay})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(folder, "overlay.json")
	if err := os.WriteFile(path, list, 0o600); err != nil {
		t.Fatal(err)
	}
	build := exec.Command("go", "build", "-buildvcs=false", "-overlay", path, "./docs/snippets")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

// program wraps a snippet in a source file. Compiler errors refer to the line in the page.
func program(snippet, page string, line int) (string, error) {
	var body []string
	for text := range strings.Lines(snippet) {
		if strings.TrimSpace(text) == "…" {
			text = "\n" // omitted code
		}
		body = append(body, text)
	}
	const head = "package snippets\n"
	function := fmt.Sprintf("//line %s:%d\n", page, line) + strings.Join(body, "")
	declaresMethods := strings.Contains(snippet, "\nfunc (")
	if !declaresMethods {
		function = "func _() error {\n" + function + "return nil\n}\n"
	}
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", head+function, 0)
	if err != nil {
		return "", err
	}
	used := make(map[string]bool)
	uses := make(map[int]string) // blank uses to insert, by offset, because snippets may leave variables unused
	use := func(at token.Pos, declared ...ast.Expr) {
		for _, d := range declared {
			if name, ok := d.(*ast.Ident); ok && name.Name != "_" {
				uses[files.PositionFor(at, false).Offset-len(head)] += "; _ = " + name.Name + ";"
			}
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok && imports[x.Name] != "" {
				used[x.Name] = true
			}
		case *ast.RangeStmt:
			if n.Tok == token.DEFINE {
				use(n.Body.Lbrace+1, n.Key, n.Value)
			}
		case *ast.BlockStmt:
			for _, statement := range n.List {
				if assigned, ok := statement.(*ast.AssignStmt); ok && assigned.Tok == token.DEFINE {
					use(assigned.End(), assigned.Lhs...)
				}
			}
		}
		return true
	})
	for _, at := range slices.Backward(slices.Sorted(maps.Keys(uses))) {
		function = function[:at] + uses[at] + function[at:]
	}
	code := head
	for _, name := range slices.Sorted(maps.Keys(used)) {
		code += fmt.Sprintf("import %q\n", imports[name])
	}
	return code + function, nil
}

var (
	link    = regexp.MustCompile(`\]\(([^)#\s]*)(?:#([^)\s]*))?\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	noWord  = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// TestLinksLeadSomewhere checks that the file and heading of each link exist.
func TestLinksLeadSomewhere(t *testing.T) {
	all := pages(t)
	anchors := func(text string) (found []string) {
		for _, h := range heading.FindAllStringSubmatch(text, -1) {
			found = append(found, strings.ReplaceAll(noWord.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-"))
		}
		return found
	}
	for page, text := range all {
		for _, l := range link.FindAllStringSubmatch(goFence.ReplaceAllString(text, ""), -1) {
			if strings.Contains(l[1], "://") {
				continue
			}
			target := page
			if l[1] != "" {
				target = filepath.Join(filepath.Dir(page), l[1])
			}
			if _, err := os.Stat(filepath.Join("..", target)); err != nil {
				t.Errorf("%s: the link target %s does not exist", page, l[1])
			}
			if l[2] != "" && !slices.Contains(anchors(all[target]), l[2]) {
				t.Errorf("%s: %s has no heading for #%s", page, target, l[2])
			}
		}
	}
}

// TestIndexListsEveryPage keeps every page of the manual reachable from its index.
func TestIndexListsEveryPage(t *testing.T) {
	const index = "docs/README.md"
	all := pages(t)
	for page := range all {
		name, inManual := strings.CutPrefix(page, "docs/")
		if inManual && page != index && !strings.Contains(all[index], "]("+name+")") {
			t.Errorf("%s has no link to %s, want one for every page", index, name)
		}
	}
}

var (
	named     = regexp.MustCompile(`\b(Test|Benchmark|Fuzz)[A-Z]\w+`)
	declared  = regexp.MustCompile(`(?m)^func ((?:Test|Benchmark|Fuzz)[A-Z]\w+)\(`)
	namedFile = regexp.MustCompile("`([\\w/]+\\.go)`")
)

// TestNamedTestsExist checks the test names in the pages and Makefiles, because go test -run passes
// if it matches nothing. A name may be a prefix.
func TestNamedTestsExist(t *testing.T) {
	var exist []string
	for _, path := range goFiles(t) {
		if !strings.HasSuffix(path, "_test.go") {
			continue
		}
		code, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range declared.FindAllSubmatch(code, -1) {
			exist = append(exist, string(d[1]))
		}
	}
	texts := pages(t)
	for _, script := range []string{"Makefile", "bench/Makefile", "simulate/walks.sh"} {
		text, err := os.ReadFile("../" + script)
		if err != nil {
			t.Fatal(err)
		}
		texts[script] = string(text)
	}
	for page, text := range texts {
		for _, name := range named.FindAllString(text, -1) {
			if !slices.ContainsFunc(exist, func(test string) bool { return strings.HasPrefix(test, name) }) {
				t.Errorf("%s names %s, which does not exist", page, name)
			}
		}
	}
}

// TestNamedFilesExist checks file names such as `keeper.go` or `member/run.go`.
func TestNamedFilesExist(t *testing.T) {
	exist := goFiles(t)
	for page, text := range pages(t) {
		for _, name := range namedFile.FindAllStringSubmatch(text, -1) {
			if !slices.ContainsFunc(exist, func(path string) bool { return strings.HasSuffix(path, "/"+name[1]) }) {
				t.Errorf("%s names %s, which does not exist", page, name[1])
			}
		}
	}
}

// goFiles returns the path of every Go file of the repository.
func goFiles(t *testing.T) (paths []string) {
	t.Helper()
	err := filepath.WalkDir("..", func(path string, entry os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && strings.HasPrefix(entry.Name(), ".") && entry.Name() != ".." {
			return filepath.SkipDir
		}
		if strings.HasSuffix(path, ".go") {
			paths = append(paths, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

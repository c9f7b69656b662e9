package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var godocLink = regexp.MustCompile(`\(https://pkg\.go\.dev/github\.com/groupkit/groupkit/([\w/]+)#([\w.-]+)\)`)

// TestLinksToGodocNameADeclaration checks the links that TestLinksLeadSomewhere cannot follow.
func TestLinksToGodocNameADeclaration(t *testing.T) {
	anchors := make(map[string]map[string]bool)
	for page, text := range pages(t) {
		for _, l := range godocLink.FindAllStringSubmatch(text, -1) {
			pkg, name := l[1], l[2]
			if anchors[pkg] == nil {
				anchors[pkg] = godocAnchors(t, filepath.Join("..", pkg))
			}
			if !anchors[pkg][name] {
				t.Errorf("%s: package %s does not declare %s", page, pkg, name)
			}
		}
	}
	if len(anchors) == 0 {
		t.Error("got no link to the godoc, want some")
	}
}

// godocAnchors returns the names of a package's declarations, methods and fields.
func godocAnchors(t *testing.T, dir string) map[string]bool {
	anchors := map[string]bool{"pkg-variables": true}
	files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, path := range files {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		owner := "" // the type that is being declared
		ast.Inspect(file, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.FuncDecl:
				receiver := ""
				if n.Recv != nil {
					receiver = strings.TrimPrefix(types.ExprString(n.Recv.List[0].Type), "*") + "."
				}
				anchors[receiver+n.Name.Name] = true
				return false
			case *ast.TypeSpec:
				owner = n.Name.Name
				anchors[owner] = true
			case *ast.Field:
				for _, name := range n.Names {
					anchors[owner+"."+name.Name] = true
				}
			case *ast.ValueSpec:
				for _, name := range n.Names {
					anchors[name.Name] = true
				}
			}
			return true
		})
	}
	return anchors
}

package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var folderCell = regexp.MustCompile("`([\\w/]+/)`")

// TestEveryPackageHasARow asks who adds a package to the library for a row in architecture.md. A row for a
// folder called internal stands for all packages in it.
func TestEveryPackageHasARow(t *testing.T) {
	page, err := os.ReadFile("architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := make(map[string]bool)
	for line := range strings.Lines(string(page)) {
		if cells := strings.Split(line, "|"); len(cells) == 5 {
			for _, match := range folderCell.FindAllStringSubmatch(cells[1], -1) {
				rows[match[1]] = true
				if entry, err := os.Stat(filepath.Join("..", match[1])); err != nil || !entry.IsDir() {
					t.Errorf("architecture.md names %s, which is no folder", match[1])
				}
			}
		}
	}
	missing := make(map[string]bool)
	for _, path := range goFiles(t) {
		folder, err := filepath.Rel("..", filepath.Dir(path))
		if err != nil {
			t.Fatal(err)
		}
		folder = filepath.ToSlash(folder) + "/"
		top, _, _ := strings.Cut(folder, "/")
		switch top {
		case "assign", "member", "inspect", "internal", "cmd", "plugin":
			missing[folder] = !rows[folder]
			if i := strings.LastIndex(folder, "internal/"); i >= 0 && rows[folder[:i]+"internal/"] {
				missing[folder] = false
			}
			if strings.HasPrefix(folder, "internal/released/") { // one package per release
				missing[folder] = !rows["internal/released/"]
			}
		default:
			missing[top+"/"] = !rows[top+"/"] && top != "docs"
		}
	}
	for folder, is := range missing {
		if is {
			t.Errorf("architecture.md has no row for %s", folder)
		}
	}
}

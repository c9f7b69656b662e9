package webpage

import (
	"os"
	"path/filepath"
	"testing"
)

// Package integration/suite/browser runs this test to get the reports that it opens in Chromium.
func TestWriteReportsForTheBrowser(t *testing.T) {
	dir := os.Getenv("GROUPKIT_REPORTS")
	if dir == "" {
		t.Skip("run by integration/suite/browser, in `make full`")
	}
	for name, content := range map[string]Content{"crowd": crowd(), "hostile": hostile(), "hidden": hidden()} {
		if err := os.WriteFile(filepath.Join(dir, name+".html"), []byte(render(t, content)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// Package webpage renders a group's diagnosis as a self-contained HTML report, with the verdicts,
// their remedies, and a timeline of the members.
//
// The report is a single file with no scripts or external resources, and its
// Content-Security-Policy forbids both. Group, client and topic names are escaped, including
// invisible and bidirectional control characters. It contains the hosts and client IDs from the
// diagnosis, but no record data.
//
// The timeline requires a diagnosis from [explain.Replay], or from package inspect with
// Explaining.Timeline set. With any other diagnosis, the report says that the timeline is missing.
package webpage

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"io"

	"github.com/groupkit/groupkit/inspect/explain"
)

// Content is the input from which [Write] renders a report.
type Content struct {
	explain.Diagnosis
	// ClusterID names the cluster, empty if it is not known.
	ClusterID string
	// Missing lists messages about data that could not be read, such as the warnings and errors of
	// an inspect.Answer. The page shows them together with [explain.Diagnosis.Unknown].
	Missing []string
}

var (
	//go:embed page.gohtml
	markup string
	//go:embed page.css
	style string

	document = template.Must(template.New("page").Parse(markup))
	// policy is a Content-Security-Policy that allows only the embedded style
	// sheet.
	policy = fmt.Sprintf("default-src 'none'; style-src 'sha256-%s'; base-uri 'none'; form-action 'none'", hashOf(style))
)

func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base64.StdEncoding.EncodeToString(sum[:])
}

// Write renders the page and writes it to w in a single call. It returns any error from w.
func Write(w io.Writer, c Content) error {
	var whole bytes.Buffer
	if err := document.Execute(&whole, newView(c)); err != nil {
		return fmt.Errorf("cannot render the page: %w", err)
	}
	_, err := w.Write(whole.Bytes())
	return err
}

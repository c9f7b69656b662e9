// Package output formats groupctl's data as aligned tables, JSON envelopes and JSON Lines.
//
// Names that come from a cluster are untrusted. JSON is escaped automatically, but a [Table] prints
// cells as they are, so pass such text through [Name] or [Printable].
package output

// Values of --output.
const (
	FormatTable     = "table"
	FormatWide      = "wide" // a table with all columns and nothing truncated
	FormatJSON      = "json"
	FormatJSONLines = "jsonl" // one object per line, for streams
)

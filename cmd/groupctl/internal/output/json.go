package output

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/inspect"
)

// SchemaAnnotation is the key of the command annotation that names its JSON schema.
const SchemaAnnotation = "schema"

// schemaPrefix includes the version of all schemas. Within a version, fields may only be added.
const schemaPrefix = "groupctl/v1/"

// envelope is the top-level object of -o json.
type envelope struct {
	Schema     string            `json:"schema"`
	ClusterID  *string           `json:"clusterId"`
	ObservedAt time.Time         `json:"observedAt"`
	Data       any               `json:"data"`
	Warnings   []inspect.Problem `json:"warnings"`
	Errors     []inspect.Problem `json:"errors"`
}

// WriteJSON writes a reply as an indented envelope. If failed is set, its data is null. It writes while it encodes,
// because the lag of a large cluster is over 100 MB of text. After an error, the output is incomplete.
func WriteJSON[T any](w io.Writer, schema string, reply inspect.Answer[T], failed bool) error {
	e := envelope{Schema: schema, ClusterID: reply.ClusterID, ObservedAt: reply.ObservedAt, Warnings: reply.Warnings, Errors: reply.Errors}
	if !failed {
		e.Data = reply.Data
	}
	buffered := bufio.NewWriterSize(w, 64<<10)
	encoder := jsontext.NewEncoder(escapingWriter{buffered}, json.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsontext.WithIndent("  "))
	err := jsonv2.MarshalEncode(encoder, e)
	return cmp.Or(buffered.Flush(), err) // Flush also returns an earlier write error, without the encoder's wrapping
}

// An escapingWriter applies escapeUnprintable. A jsontext.Encoder writes whole tokens, so no character is split.
type escapingWriter struct{ out io.Writer }

func (w escapingWriter) Write(encoded []byte) (int, error) {
	if _, err := w.out.Write(escapeUnprintable(encoded)); err != nil {
		return 0, err
	}
	return len(encoded), nil
}

// escapeUnprintable escapes the characters that encoding/json leaves as they are but that affect a
// terminal: DEL, C1 controls, and bidirectional or invisible characters. They occur only in strings.
func escapeUnprintable(encoded []byte) []byte {
	safe := make([]byte, 0, len(encoded))
	for len(encoded) > 0 {
		r, size := utf8.DecodeRune(encoded)
		switch {
		case r < 0x7f || unicode.IsPrint(r):
			safe = append(safe, encoded[:size]...)
		case r > 0xffff:
			high, low := utf16.EncodeRune(r)
			safe = fmt.Appendf(safe, `\u%04x\u%04x`, high, low)
		default:
			safe = fmt.Appendf(safe, `\u%04x`, r)
		}
		encoded = encoded[size:]
	}
	return safe
}

// Schema returns the versioned schema name of a command's JSON output. command may be nil.
func Schema(command *cobra.Command) string {
	if command != nil && command.Annotations[SchemaAnnotation] != "" {
		return schemaPrefix + command.Annotations[SchemaAnnotation]
	}
	return schemaPrefix + "error"
}

// WriteEvent writes an event as one line of JSON, with "schema" as the first field. The event must
// encode as a non-empty object.
func WriteEvent(w io.Writer, schema string, event any) error {
	var encoded bytes.Buffer
	encoder := json.NewEncoder(&encoded)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(event); err != nil {
		return err
	}
	line := `{"schema":` + strconv.Quote(schema) + "," + strings.TrimPrefix(string(escapeUnprintable(encoded.Bytes())), "{")
	_, err := io.WriteString(w, line)
	return err
}

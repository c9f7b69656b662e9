package metrics

import (
	"bytes"
	"strconv"
	"strings"
	"unicode/utf8"
)

// ContentType is the content type of the Prometheus text format.
const ContentType = "text/plain; version=0.0.4; charset=utf-8"

// Kinds of metrics.
const (
	gauge   = "gauge"
	counter = "counter"
)

// text writes Prometheus's text format:
// https://prometheus.io/docs/instrumenting/exposition_formats/#text-based-format
type text struct {
	out     bytes.Buffer
	name    string
	help    string
	kind    string
	started bool // the HELP and TYPE lines are written
}

// metric starts a metric. Its header is written with the first sample, so a
// metric without samples is omitted.
func (t *text) metric(name, kind, help string) {
	t.name = name
	t.kind = kind
	t.help = help
	t.started = false
}

var helpEscapes = strings.NewReplacer(`\`, `\\`, "\n", `\n`)

// sample writes one value. labels alternates names and values.
func (t *text) sample(value float64, labels ...string) {
	if !t.started {
		t.started = true
		t.out.WriteString("# HELP " + t.name + " " + helpEscapes.Replace(t.help) + "\n# TYPE " + t.name + " " + t.kind + "\n")
	}
	t.out.WriteString(t.name)
	for i := 0; i+1 < len(labels); i += 2 {
		t.out.WriteByte("{,"[min(i, 1)])
		t.out.WriteString(labels[i] + `="`)
		writeLabel(&t.out, labels[i+1])
		t.out.WriteByte('"')
	}
	if len(labels) > 0 {
		t.out.WriteByte('}')
	}
	t.out.WriteByte(' ')
	t.out.Write(strconv.AppendFloat(t.out.AvailableBuffer(), value, 'f', -1, 64))
	t.out.WriteByte('\n')
}

// writeLabel writes an escaped label value.
func writeLabel(out *bytes.Buffer, value string) {
	for i := range len(value) {
		switch c := value[i]; c {
		case '\\', '"':
			out.WriteByte('\\')
			out.WriteByte(c)
		case '\n':
			out.WriteString(`\n`)
		default:
			out.WriteByte(c)
		}
	}
}

// canBeLabel reports whether Prometheus accepts a label value. One invalid
// value fails the whole scrape.
func canBeLabel(value string) bool {
	return utf8.ValidString(value) && !strings.Contains(value, "\x00")
}

package output

import (
	"bufio"
	"fmt"
	"io"
)

// Section adds a separate table with the given headings, unless rows is empty.
func (t *Table) Section(rows [][]string, head ...string) {
	if len(rows) == 0 {
		return
	}
	t.Gap()
	t.Row(head...)
	for _, row := range rows {
		t.Row(row...)
	}
}

// Table prints rows in aligned columns. The first row is the heading. [WriteTable] creates one.
type Table struct {
	w    io.Writer
	rows grid
	// optional maps the heading of a column to the value that makes it redundant.
	optional map[string]string
	// minor has the headings of the columns that a narrow terminal omits, the least important first.
	minor []string
	// wide disables omitting columns and truncating cells.
	wide bool
	// columns is the width of the terminal, or 0 if the output is not one.
	columns int
}

// WriteTable calls fill to add rows, and writes the result to w. wide selects -o wide.
func WriteTable(w io.Writer, wide bool, fill func(*Table)) error {
	buffered := bufio.NewWriter(w)
	t := &Table{w: buffered, wide: wide, columns: terminalColumns(w)}
	fill(t)
	t.flush()
	return buffered.Flush() // also returns earlier write errors
}

// Wide reports whether cells must be shown in full.
func (t *Table) Wide() bool { return t.wide }

// Row adds a row.
func (t *Table) Row(cells ...string) { t.rows = append(t.rows, cells) }

// OmitIfAll omits the named columns if all of their cells are empty or equal to value. It applies
// until the next [Table.Gap], and has no effect on a wide table.
func (t *Table) OmitIfAll(value string, headings ...string) {
	if t.optional == nil {
		t.optional = make(map[string]string)
	}
	for _, heading := range headings {
		t.optional[heading] = value
	}
}

// OmitIfNarrow omits as many of the named columns as it takes to fit the terminal, the first ones by
// preference. It applies until the next [Table.Gap], and has no effect on a wide table or a pipe.
func (t *Table) OmitIfNarrow(headings ...string) { t.minor = headings }

// shownRows returns the rows without the omitted columns.
func (t *Table) shownRows() grid {
	if len(t.rows) == 0 || t.wide {
		return t.rows
	}
	var redundant []string
	for heading, value := range t.optional {
		if t.rows.hasOnly(value, heading) {
			redundant = append(redundant, heading)
		}
	}
	rows := t.rows.without(redundant)
	if t.columns == 0 {
		return rows
	}
	return rows.fit(t.columns, t.minor)
}

// Gap ends the current table with a blank line. The following rows have their own columns.
func (t *Table) Gap() {
	t.flush()
	fmt.Fprintln(t.w)
}

func (t *Table) flush() {
	for line := range t.shownRows().lines() {
		fmt.Fprintln(t.w, line)
	}
	t.rows = nil
	t.optional, t.minor = nil, nil
}

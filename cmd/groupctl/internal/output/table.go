package output

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"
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
	rows [][]string
	// optional maps the heading of a column to the value that makes it redundant.
	optional map[string]string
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

func (t *Table) dropOptionalColumns() {
	if len(t.rows) == 0 || len(t.optional) == 0 || t.wide {
		return
	}
	head, rows := t.rows[0], t.rows[1:]
	out := make([]bool, len(head))
	for i, heading := range head {
		value, optional := t.optional[heading]
		out[i] = optional && !slices.ContainsFunc(rows, func(cells []string) bool { return i < len(cells) && cells[i] != value && cells[i] != "" })
	}
	for n, cells := range t.rows {
		var kept []string
		for i, cell := range cells {
			if i >= len(out) || !out[i] {
				kept = append(kept, cell)
			}
		}
		t.rows[n] = kept
	}
}

// Gap ends the current table with a blank line. The following rows have their own columns.
func (t *Table) Gap() {
	t.flush()
	fmt.Fprintln(t.w)
}

const (
	// columnGap is the minimum number of spaces between cells.
	columnGap = 2
	// overhang is how far a cell may exceed the median width of its column and still widen the
	// column. A wider cell shifts only the rest of its own row.
	overhang = 32
	// pageWidth is the table width up to which all cells widen their column.
	pageWidth = 120
)

func (t *Table) flush() {
	t.dropOptionalColumns()
	starts := t.columnStarts()
	var line strings.Builder
	for _, cells := range t.rows {
		line.Reset()
		at := 0
		for i, cell := range cells {
			if i > 0 {
				padding := max(columnGap, starts[i]-at)
				line.WriteString(strings.Repeat(" ", padding))
				at += padding
			}
			line.WriteString(cell)
			at += displayWidth(cell)
		}
		fmt.Fprintln(t.w, strings.TrimRight(line.String(), " "))
	}
	t.rows, t.optional = nil, nil
}

// columnStarts returns the position of each column. The last cell of a row is not padded, so it does
// not affect the widths.
func (t *Table) columnStarts() []int {
	var widths [][]int
	for _, cells := range t.rows {
		for i, cell := range cells[:max(len(cells)-1, 0)] {
			if i == len(widths) {
				widths = append(widths, nil)
			}
			widths[i] = append(widths[i], displayWidth(cell))
		}
	}
	all := 0
	for _, column := range widths {
		all += slices.Max(column) + columnGap
	}
	starts := []int{0}
	for i, column := range widths {
		slices.Sort(column)
		most, widest := column[len(column)/2]+overhang, 0
		if all <= pageWidth {
			most = pageWidth
		}
		for _, width := range column {
			if width <= most {
				widest = width
			}
		}
		starts = append(starts, starts[i]+widest+columnGap)
	}
	return starts
}

package main

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

// deploysPage has the table that deploysPicture shows.
const deploysPage, deploysPicture = "reference/benchmarks.md", "images/deploys.svg"

// A chart is what a table says in numbers: a row for each setup, and a value for each column.
type chart struct {
	columns []string
	rows    []chartRow
}

type chartRow struct {
	name   string
	values []float64
}

// readChart reads the first table of a page. Columns called "Redelivered" belong to the one before them, and
// are left out.
func readChart(page string) (chart, error) {
	var c chart
	var shown []int
	for line := range strings.Lines(page) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "|") {
			if c.columns != nil {
				break
			}
			continue
		}
		cells := strings.Split(strings.Trim(line, "|"), "|")
		for i := range cells {
			cells[i] = strings.Trim(cells[i], " *")
		}
		switch {
		case c.columns == nil:
			for i, name := range cells[1:] {
				if name != "Redelivered" {
					shown, c.columns = append(shown, i+1), append(c.columns, name)
				}
			}
		case strings.HasPrefix(cells[0], "-"):
		default:
			row := chartRow{name: cells[0]}
			for _, i := range shown {
				value, err := strconv.ParseFloat(strings.ReplaceAll(cells[i], ",", ""), 64)
				if err != nil {
					return c, fmt.Errorf("the table has no number for %s of %s: %w", cells[i], cells[0], err)
				}
				row.values = append(row.values, value)
			}
			c.rows = append(c.rows, row)
		}
	}
	if len(c.rows) == 0 {
		return c, fmt.Errorf("there is no table")
	}
	return c, nil
}

// svg draws each column as bars, which are as long as the column's greatest value allows. Names that
// begin with ours have another colour.
func (c chart) svg(title, ours string) []byte {
	const names, bar, numbers, line = 150, 150, 60, 20
	width, height := margin+names+len(c.columns)*(bar+numbers)+margin, 46+line*len(c.rows)+margin
	var b bytes.Buffer
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" height="%d" font-family="sans-serif" font-size="12">`+"\n", width, height, width, height)
	fmt.Fprintf(&b, `<rect width="%d" height="%d" fill="#ffffff"/>`+"\n", width, height)
	fmt.Fprintf(&b, `<text x="%d" y="18" font-weight="bold">%s</text>`+"\n", margin, escape(title))
	for r, row := range c.rows {
		fmt.Fprintf(&b, `<text x="%d" y="%d">%s</text>`+"\n", margin, 46+line*r+14, escape(row.name))
	}
	for i, column := range c.columns {
		left, greatest := margin+names+i*(bar+numbers), 0.0
		fmt.Fprintf(&b, `<text x="%d" y="38" fill="#444444">%s</text>`+"\n", left, escape(column))
		for _, row := range c.rows {
			greatest = max(greatest, row.values[i])
		}
		for r, row := range c.rows {
			long, colour := 1.0, colours[0]
			if greatest > 0 {
				long = max(long, bar*row.values[i]/greatest)
			}
			if strings.HasPrefix(row.name, ours) {
				colour = colours[2]
			}
			fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%.1f" height="%d" fill="%s"/>`+"\n", left, 46+line*r+2, long, line-4, colour)
			fmt.Fprintf(&b, `<text x="%.1f" y="%d">%g</text>`+"\n", float64(left)+long+5, 46+line*r+14, row.values[i])
		}
	}
	fmt.Fprintln(&b, "</svg>")
	return b.Bytes()
}

// drawDeploys returns the picture of the page's table.
func drawDeploys(page string) ([]byte, error) {
	c, err := readChart(page)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", deploysPage, err)
	}
	return c.svg("Partition-seconds without a handler", "groupkit"), nil
}

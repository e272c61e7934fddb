package accesslog

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	delimiters = ",;\t|"
	// maxRowLines bounds the search for the end of a quoted value.
	maxRowLines = 100
)

var errOpenQuote = errors.New("a quoted value is not closed")

// csvTable is what a CSV header says about the rows that follow. encoding/csv cannot be used:
// it allocates for each row, and one stray quote makes it consume all later rows.
type csvTable struct {
	delimiter byte
	columns   []*field
	cells     []string // reused
}

// readCSVHeader returns errNoRequest if s is a header, and errUnknown if it does not resemble one.
func (p *parser) readCSVHeader(s string) error {
	var best csvTable
	bestKnown := 1
	hasTime := false
	for _, delimiter := range []byte(delimiters) {
		cells, err := splitRow(nil, s, delimiter)
		if err != nil || len(cells) < 2 || slices.ContainsFunc(cells, looksLikeData) {
			continue
		}
		table := csvTable{delimiter: delimiter}
		known := 0
		timed := false
		for _, name := range cells {
			f := p.names.field(name)
			table.columns = append(table.columns, f)
			if len(f.uses) > 0 {
				known++
			}
			timed = timed || slices.ContainsFunc(f.uses, func(u use) bool { return u.role == roleTime || u.role == roleDate })
		}
		if known > bestKnown || (known == 1 && best.columns == nil && p.csv.columns == nil) {
			best = table
			bestKnown = known
			hasTime = timed
		}
	}
	switch {
	case best.columns == nil:
		return errUnknown
	case !hasTime:
		return errors.New("the CSV header has no known column for the time; name it with --field time=COLUMN")
	case bestKnown == 1:
		return errors.New("the CSV header has no known column except the time; name one with --field, such as --field ip=COLUMN")
	}
	for len(best.columns) > 0 && best.columns[len(best.columns)-1].path == "" {
		best.columns = best.columns[:len(best.columns)-1]
	}
	p.csv = best
	p.w3c = w3cTable{}
	p.likely = len(textFormats) - 1
	return errNoRequest
}

// looksLikeData reports whether a cell is a time, an address, a path or a long text, and so is
// no column's name.
func looksLikeData(cell string) bool {
	return (len(cell) > 4 && isDigit(cell[0]) && isDigit(cell[len(cell)-1])) || strings.HasPrefix(cell, "/") || len(cell) > 100
}

func (p *parser) splitCSV(s string) error {
	t := &p.csv
	if t.columns == nil || strings.IndexByte(s, t.delimiter) < 0 {
		return errUnknown
	}
	err := t.split(s)
	for errors.Is(err, errOpenQuote) {
		next, ok := p.lines.peek(p.continued)
		if !ok || next.err != nil || p.continued+1 == maxRowLines || len(s)+len(next.text) > maxLine || t.split(next.text) == nil {
			return err // a row that was cut short must not take the next one with it
		}
		p.continued++
		s += "\n" + next.text
		err = t.split(s)
	}
	if err != nil {
		return err
	}
	for i, f := range t.columns {
		p.set(f, t.cells[i])
	}
	return nil
}

// split puts a row in t.cells, and checks it against the header.
func (t *csvTable) split(row string) (err error) {
	t.cells, err = splitRow(t.cells[:0], row, t.delimiter)
	if err != nil {
		return err
	}
	if len(t.cells) < len(t.columns) || slices.ContainsFunc(t.cells[len(t.columns):], func(c string) bool { return c != "" }) {
		return fmt.Errorf("the row has %d columns, and the header %d", len(t.cells), len(t.columns))
	}
	return nil
}

// splitRow appends the cells of a row (RFC 4180), without the spaces around them.
func splitRow(cells []string, s string, delimiter byte) ([]string, error) {
	for {
		s = skipSpaces(s)
		if !isQuoted(s) {
			i := strings.IndexByte(s, delimiter)
			if i < 0 {
				return append(cells, strings.TrimSpace(s)), nil
			}
			cells = append(cells, strings.TrimSpace(s[:i]))
			s = s[i+1:]
			continue
		}
		end := 1
		doubled := false
		for {
			i := strings.IndexByte(s[end:], '"')
			if i < 0 {
				return cells, errOpenQuote
			}
			end += i + 1
			if !isQuoted(s[end:]) {
				break
			}
			end++
			doubled = true
		}
		cell := s[1 : end-1]
		if doubled {
			cell = strings.ReplaceAll(cell, `""`, `"`)
		}
		cells = append(cells, strings.TrimSpace(cell))
		s = skipSpaces(s[end:])
		if s == "" {
			return cells, nil
		}
		if s[0] != delimiter {
			return cells, errors.New("text follows a closing quote; a quote within a value must be doubled")
		}
		s = s[1:]
	}
}

package main

import (
	"cmp"
	"errors"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/policy"
)

const formatCSV format = "csv"

// listFormat is the value of -o for a list of usage, which can also be CSV.
type listFormat format

func (f *listFormat) Type() string   { return "FORMAT" }
func (f *listFormat) String() string { return string(*f) }

func (f *listFormat) Set(s string) error {
	chosen := format(strings.ToLower(s))
	if chosen != formatTable && chosen != formatJSON && chosen != formatCSV {
		return errors.New("must be table, json or csv")
	}
	*f = listFormat(chosen)
	return nil
}

// encoder returns an encoder for one list.
func (f *listFormat) encoder(policyName string) usageEncoder {
	switch format(*f) {
	case formatCSV:
		return new(usageCSV)
	case formatJSON:
		return &usageJSON{policyName: policyName}
	default:
		return new(usageTable)
	}
}

// usageEncoder formats a list page by page. Its output is safe to print on a terminal.
type usageEncoder interface {
	// appendRows appends a page, which may be empty, and before the first one any header.
	appendRows(b []byte, rows []policy.UsageRow) []byte
	// end returns what follows the last row. completeSince is that of the last page.
	end(completeSince time.Time) string
	// fail returns what follows the rows of a list that has failed midway. The result must not parse.
	fail() string
}

type usageCSV struct {
	started bool
}

func (e *usageCSV) appendRows(b []byte, rows []policy.UsageRow) []byte {
	if !e.started {
		e.started = true
		b = append(b, wire.CSVHeader...)
	}
	return wire.AppendUsageCSV(b, rows)
}

func (*usageCSV) end(time.Time) string { return "" }

func (*usageCSV) fail() string { return wire.CSVIncomplete }

// usageJSON writes the whole list as one object, with the rows of the HTTP API.
type usageJSON struct {
	policyName string
	started    bool
	separator  string // goes before the next row
}

func (e *usageJSON) appendRows(b []byte, rows []policy.UsageRow) []byte {
	if !e.started {
		e.started = true
		b = wire.AppendUsageStart(b, e.policyName)
	}
	for i := range rows {
		b = append(b, e.separator...)
		b = wire.AppendUsageRow(b, &rows[i])
		e.separator = ","
	}
	return b
}

func (*usageJSON) end(completeSince time.Time) string {
	return "]" + string(wire.AppendCompleteSince(nil, completeSince)) + "}\n"
}

func (*usageJSON) fail() string { return "\n" }

// usageLine has the cells of one line of the table.
type usageLine [10]string

var usageHeader = usageLine{"KEY", "LIMIT", "USED", "OF", "EXCESS", "UNIT", "FROM", "UNTIL", "FINAL", "TIER"}

// maxColumnWidth keeps one long key from padding all other lines. A longer cell is printed whole.
const maxColumnWidth = 48

// usageTable aligns its columns to the widest cells so far. A tabwriter would have to hold the
// whole list.
type usageTable struct {
	started bool
	widths  [len(usageHeader)]int
	lines   []usageLine // of the current page
}

func (e *usageTable) appendRows(b []byte, rows []policy.UsageRow) []byte {
	e.lines = e.lines[:0]
	if !e.started && len(rows) > 0 {
		e.started = true
		e.add(usageHeader)
	}
	for i := range rows {
		e.add(newUsageLine(&rows[i]))
	}
	const last = len(usageHeader) - 1
	for i := range e.lines {
		for column, cell := range e.lines[i][:last] {
			padding := max(e.widths[column]-utf8.RuneCountInString(cell), 0)
			b = append(b, cell...)
			b = append(b, strings.Repeat(" ", padding+2)...)
		}
		b = append(b, e.lines[i][last]...)
		b = append(b, '\n')
	}
	return b
}

func (e *usageTable) add(line usageLine) {
	e.lines = append(e.lines, line)
	for column, cell := range &line {
		width := min(utf8.RuneCountInString(cell), maxColumnWidth)
		e.widths[column] = max(e.widths[column], width)
	}
}

func (*usageTable) end(time.Time) string { return "" }

func (*usageTable) fail() string { return "" }

func newUsageLine(row *policy.UsageRow) usageLine {
	key := plaintext.EscapeLine(row.Key)
	if key == "" {
		key = row.Fingerprint.String()
	}
	final := "no"
	if row.Final {
		final = "yes"
	}
	u := unit(plaintext.EscapeLine(row.Unit))
	return usageLine{
		key, plaintext.EscapeLine(row.Name),
		u.number(row.Used), u.number(row.Limit), u.number(row.Excess), u.name(),
		periodBound(row.Start), periodBound(row.End), final, cmp.Or(plaintext.EscapeLine(row.Tier), "-"),
	}
}

// periodBound formats the start or end of a period, as a date if it is at midnight.
func periodBound(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	text := t.Format(time.RFC3339)
	date, _, _ := strings.Cut(text, "T00:00:00")
	return date
}

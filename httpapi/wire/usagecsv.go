package wire

import (
	"cmp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/policy"
)

// CSVHeader is the first line of a list. Programs read the columns by position, so a new one goes last.
const CSVHeader = "key,fingerprint,name,unit,limit,used,excess,period_start,period_end,final,id,tier\n"

// CSVIncomplete ends a list that has failed midway. A pipe or a proxy can hide the failure, so this
// line opens a quote and never closes it, which makes an import fail too.
const CSVIncomplete = "\"error: this list is incomplete\n"

// CSVCompleteSince is like CSVIncomplete, for a list that lacks dropped periods.
func CSVCompleteSince(since time.Time) string {
	return "\"error: this list lacks periods that are no longer kept, and is complete since " + since.Format(time.RFC3339Nano) + "\n"
}

// formulaStarts has the characters that make a spreadsheet evaluate a cell, with their full-width
// forms. The apostrophe is included so that a reader can always remove the first one.
const formulaStarts = "=+-@＝＋－＠'"

// AppendUsageCSV appends a line for each row. Money is in decimals, with its currency as the unit.
func AppendUsageCSV(b []byte, rows []policy.UsageRow) []byte {
	for i := range rows {
		row := &rows[i]
		b = appendTextCell(b, row.Key)
		b = appendFingerprint(append(b, ','), row.Fingerprint)
		b = appendTextCell(append(b, ','), row.Name)
		b = appendTextCell(append(b, ','), cmp.Or(row.Currency, row.Unit))
		b = AppendCount(append(b, ','), row, row.Limit)
		b = AppendCount(append(b, ','), row, row.Used)
		b = AppendCount(append(b, ','), row, row.Excess)
		b = appendTimeCell(append(b, ','), row.Start)
		b = appendTimeCell(append(b, ','), row.End)
		b = strconv.AppendBool(append(b, ','), row.Final)
		b = appendTextCell(append(b, ','), row.ID)
		b = appendTextCell(append(b, ','), row.Tier)
		b = append(b, '\n')
	}
	return b
}

// AppendCount appends n, which is one of row's numbers. Money is in decimals.
func AppendCount(b []byte, row *policy.UsageRow, n int64) []byte {
	if row.Currency != "" {
		return append(b, policy.Amount(n).String()...)
	}
	return strconv.AppendInt(b, n, 10)
}

// appendTextCell appends text so that neither a spreadsheet nor a terminal acts on it.
func appendTextCell(b []byte, text string) []byte {
	text = plaintext.EscapeLine(text)
	first, _ := utf8.DecodeRuneInString(strings.TrimLeft(text, " "))
	if strings.ContainsRune(formulaStarts, first) {
		text = "'" + text
	}
	// Some spreadsheets also split at a semicolon or a space, and the rest could be a formula.
	// Package csv would not quote those.
	if !strings.ContainsAny(text, `",; `) {
		return append(b, text...)
	}
	b = append(b, '"')
	b = append(b, strings.ReplaceAll(text, `"`, `""`)...)
	return append(b, '"')
}

func appendTimeCell(b []byte, t time.Time) []byte {
	if t.IsZero() {
		return b
	}
	return t.AppendFormat(b, time.RFC3339Nano)
}

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/murmurate/murmurate/internal/base/plaintext"
)

// format is the value of -o.
type format string

const (
	formatTable format = "table"
	formatJSON  format = "json"
)

// Set, String and Type make format the value of a flag.
func (f *format) Set(s string) error {
	s = strings.ToLower(s)
	if s != string(formatTable) && s != string(formatJSON) {
		return fmt.Errorf("must be %s or %s", formatTable, formatJSON)
	}
	*f = format(s)
	return nil
}

func (f *format) String() string { return string(*f) }

// Type is what the help calls the value.
func (f *format) Type() string { return "FORMAT" }

// finding is what a command prints: its JSON with -o json, its text
// otherwise.
type finding interface {
	// text writes the form for people.
	text(w *strings.Builder)
}

// print writes f to standard output as -o asks. JSON takes one line, so that
// several findings make a stream that can be read line by line. Either form has
// escapes in place of the characters that a terminal would act on or hide.
func (sh *shell) print(f finding) error {
	var text strings.Builder
	makeSafe := plaintext.Escape
	if sh.output == formatJSON {
		encoder := json.NewEncoder(&text)
		encoder.SetEscapeHTML(false)
		if err := encoder.Encode(f); err != nil {
			return err
		}
		makeSafe = plaintext.EscapeJSON
	} else {
		f.text(&text)
	}
	_, err := io.WriteString(sh.stdout, makeSafe(text.String()))
	return err
}

// note writes a line on standard error, where it does not mix with a command's result.
func (sh *shell) note(text string) {
	_, _ = fmt.Fprintf(sh.stderr, "murmurate: %s\n", plaintext.Escape(text))
}

// table writes rows in columns; the first row is the header.
func table(w *strings.Builder, rows [][]string) {
	columns := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		cells := make([]string, len(row))
		for i := range row {
			cells[i] = plaintext.EscapeLine(row[i])
		}
		_, _ = io.WriteString(columns, strings.Join(cells, "\t")+"\n") // memory takes all
	}
	_ = columns.Flush()
}

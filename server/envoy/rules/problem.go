package rules

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Problem is an error or a warning about a file or an xDS resource.
type Problem struct {
	Source string
	// Line counts from 1. It is 0 if the problem has no line.
	Line int
	// Detail says what is wrong and what to change. It is safe to print.
	Detail string
}

// String returns "source:line: detail".
func (p Problem) String() string {
	place := printable(p.Source, maxSource)
	if p.Line > 0 {
		place += ":" + strconv.Itoa(p.Line)
	}
	return place + ": " + p.Detail
}

// Error is the type of every error of this package.
type Error struct {
	// Problems has at least one entry, and at most 100.
	Problems []Problem
}

// Error returns one line for each problem.
func (e *Error) Error() string {
	lines := make([]string, len(e.Problems))
	for i, p := range e.Problems {
		lines[i] = p.String()
	}
	return strings.Join(lines, "\n")
}

const (
	maxProblems = 100
	maxSource   = 1024
	maxQuoted   = 200
)

// problems collects up to maxProblems.
type problems []Problem

// addf shortens and escapes the arguments that are strings.
func (ps *problems) addf(source string, line int, format string, args ...any) {
	if len(*ps) == maxProblems {
		return
	}
	for i, arg := range args {
		if s, ok := arg.(string); ok {
			args[i] = printable(s, maxQuoted)
		}
	}
	ps.add(Problem{source, line, fmt.Sprintf(format, args...)})
}

func (ps *problems) add(more ...Problem) {
	*ps = append(*ps, more[:min(len(more), maxProblems-len(*ps))]...)
}

func (ps *problems) err() error {
	if len(*ps) == 0 {
		return nil
	}
	return &Error{*ps}
}

// printable escapes what a terminal would act on, and cuts the result to limit bytes.
func printable(s string, limit int) string {
	const ellipsis = "..."
	if len(s) <= limit && !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' }) {
		return s
	}
	var out []byte
	fits := 0 // the longest prefix of out that leaves room for the ellipsis
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if strconv.IsPrint(r) && r != utf8.RuneError {
			out = append(out, s[:size]...)
		} else {
			out = append(out, strings.Trim(strconv.QuoteToASCII(s[:size]), `"`)...)
		}
		s = s[size:]
		if len(out) > limit {
			return string(out[:fits]) + ellipsis
		}
		if len(out) <= limit-len(ellipsis) {
			fits = len(out)
		}
	}
	return string(out)
}

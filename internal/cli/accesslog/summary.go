package accesslog

import (
	"maps"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	maxExamples    = 5
	maxExampleText = 160  // bytes of a line
	maxQuoted      = 60   // bytes of a value in a reason
	maxNames       = 1000 // clients choose header names, so the set must be bounded
)

// Summary describes a log that was read.
type Summary struct {
	// Lines is the number of lines. It is the sum of the next three counts.
	Lines int
	// Requests is the number of records.
	Requests int
	// Skipped is the number of unreadable lines.
	Skipped int
	// Ignored is the number of lines that are understood and are not requests: blank lines,
	// headers, a server's own messages, and the further lines of a record that has several.
	Ignored int
	// Formats are those of the requests, in order of first appearance.
	Formats []Format
	// Unreadable holds the first few skipped lines.
	Unreadable []BadLine
	// Warnings are problems of the whole file, such as a truncated gzip stream.
	// They are safe to print.
	Warnings []string
	// Fields has the names, as in Mapping.Name, for which some request has a value.
	Fields map[string]bool
}

// BadLine is an unreadable line. Text and Reason are safe to print on a terminal:
// control characters and invalid UTF-8 are escaped.
type BadLine struct {
	Line   int    `json:"line"` // from 1
	Text   string `json:"text"` // shortened
	Reason string `json:"reason"`
}

// Has reports whether some request has a value for name, which is one of time, ip, method,
// host, path, status, duration, header:NAME (in any case) and attr:NAME.
func (s Summary) Has(name string) bool {
	if header, ok := strings.CutPrefix(name, "header:"); ok {
		name = "header:" + textproto.CanonicalMIMEHeaderKey(header)
	}
	return s.Fields[name]
}

// Add adds the counts, formats and fields of another log. Unreadable and Warnings belong to
// one file, and are left alone.
func (s *Summary) Add(other Summary) {
	s.Lines += other.Lines
	s.Requests += other.Requests
	s.Skipped += other.Skipped
	s.Ignored += other.Ignored
	for _, f := range other.Formats {
		s.addFormat(f)
	}
	if s.Fields == nil {
		s.Fields = map[string]bool{}
	}
	maps.Copy(s.Fields, other.Fields)
}

func (s *Summary) addFormat(f Format) {
	if !slices.Contains(s.Formats, f) {
		s.Formats = append(s.Formats, f)
	}
}

func (s *Summary) skip(number int, line string, reason error) {
	s.Skipped++
	if len(s.Unreadable) < maxExamples {
		s.Unreadable = append(s.Unreadable, BadLine{number, printable(shorten(line, maxExampleText)), printable(reason.Error())})
	}
}

// presence collects Summary.Fields, without a map operation for most records.
type presence struct {
	ip, method, host, path, status, duration bool
	headers, attrs                           nameSet
}

func (p *presence) add(r *Record) {
	p.ip = p.ip || r.Addr.IsValid()
	p.method = p.method || r.Method != ""
	p.host = p.host || r.Host != ""
	p.path = p.path || r.Target != ""
	p.status = p.status || r.Status != 0
	p.duration = p.duration || r.Duration != 0
	p.headers.add(r.Headers)
	p.attrs.add(r.Attrs)
}

func (p *presence) fields() map[string]bool {
	fields := map[string]bool{
		"time": true, "ip": p.ip, "method": p.method, "host": p.host, "path": p.path, "status": p.status, "duration": p.duration,
	}
	maps.DeleteFunc(fields, func(_ string, has bool) bool { return !has })
	for name := range p.headers.all {
		fields["header:"+name] = true
	}
	for name := range p.attrs.all {
		fields["attr:"+name] = true
	}
	return fields
}

type nameSet struct {
	all    map[string]bool
	recent [16]string // by position in the record
}

func (s *nameSet) add(fields []Field) {
	for i, f := range fields {
		recent := &s.recent[i%len(s.recent)]
		if *recent == f.Name {
			continue
		}
		*recent = f.Name
		if s.all == nil {
			s.all = map[string]bool{}
		}
		if !s.all[f.Name] && len(s.all) < maxNames {
			s.all[strings.Clone(f.Name)] = true
		}
	}
}

func shorten(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	for i := 1; i < utf8.UTFMax && !utf8.RuneStart(s[limit]); i++ {
		limit--
	}
	return s[:limit] + "..."
}

// quote formats a value from the log for a reason.
func quote(value string) string { return strconv.Quote(shorten(value, maxQuoted)) }

// printable escapes whatever a terminal would not show as it is.
func printable(s string) string {
	var b strings.Builder
	for len(s) > 0 {
		r, n := utf8.DecodeRuneInString(s)
		if r != utf8.RuneError && strconv.IsPrint(r) {
			b.WriteString(s[:n])
		} else {
			b.WriteString(strings.Trim(strconv.Quote(s[:n]), `"`))
		}
		s = s[n:]
	}
	return b.String()
}

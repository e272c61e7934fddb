package accesslog

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// w3cTable is what the directives of a W3C extended log say about the lines that follow.
type w3cTable struct {
	columns    []w3cColumn
	cloudFront bool
}

type w3cColumn struct {
	*field
	header bool // the value's spaces are encoded
}

// readDirective reports whether s is a W3C directive, and applies it.
func (p *parser) readDirective(s string) bool {
	if !strings.HasPrefix(s, "#") || !p.allows(W3C) {
		return false
	}
	name, value, _ := strings.Cut(s[1:], ":")
	switch strings.ToLower(name) {
	case "version", "software", "date", "start-date", "end-date", "remark":
		return true
	case "fields":
		p.w3c = w3cTable{}
		p.csv = csvTable{}
		for name := range strings.FieldsSeq(value) {
			f := p.names.field(name)
			header := slices.ContainsFunc(f.uses, func(u use) bool { return u.role == roleHeader || u.role == roleHeaderList })
			p.w3c.columns = append(p.w3c.columns, w3cColumn{f, header})
			p.w3c.cloudFront = p.w3c.cloudFront || slices.Contains(cloudFrontNames, normalize(name))
		}
		return true
	}
	return false
}

// splitW3C reads a line of the W3C extended format, as IIS and CloudFront write it.
func (p *parser) splitW3C(s string) error {
	columns := p.w3c.columns
	if columns == nil {
		return errUnknown
	}
	tabs := strings.IndexByte(s, '\t') >= 0
	s = strings.TrimRight(s, " ")
	count := 0
	for more := true; more; count++ {
		var value string
		if tabs {
			value, s, more = strings.Cut(s, "\t")
		} else {
			value, s = cutValue(s)
			more = s != ""
		}
		if count >= len(columns) || len(columns[count].uses) == 0 {
			continue
		}
		switch {
		case !columns[count].header || p.w3c.cloudFront: // finish decodes CloudFront's values
		case tabs:
			value = decodePercents(value)
		default:
			value = strings.ReplaceAll(value, "+", " ")
		}
		p.set(columns[count].field, value)
	}
	if count != len(columns) {
		return fmt.Errorf("the line has %d fields, and #Fields names %d", count, len(columns))
	}
	p.cloudFront = p.w3c.cloudFront
	// IIS writes time-taken in whole milliseconds, and others in seconds with a fraction.
	p.unit = time.Millisecond
	if strings.Contains(p.values[roleDuration], ".") {
		p.unit = time.Second
	}
	p.times.location = time.UTC // by the standard
	return nil
}

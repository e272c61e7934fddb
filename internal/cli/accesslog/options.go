package accesslog

import (
	"errors"
	"fmt"
	"net/textproto"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// Options say how to read a log. The zero value detects everything.
type Options struct {
	// Format restricts reading to one format (flag --format).
	Format Format
	// LogFormat is the layout of the lines (flag --log-format). If it is set, Format is ignored.
	LogFormat *LogFormat
	// Fields say where the log keeps a value (flag --field).
	Fields []Mapping
	// Location is the zone of times that name none (flag --timezone). Nil means UTC.
	Location *time.Location
	// DateOrder says how to read a date such as 01/02/2024 (flag --date-order).
	DateOrder DateOrder
}

// Format is the syntax of a log's lines.
type Format string

// The formats. With Auto, each line's format is detected.
const (
	Auto     Format = ""
	Combined Format = "combined" // also Common, and both with extra fields
	JSON     Format = "json"
	Logfmt   Format = "logfmt" // also Heroku's router
	Envoy    Format = "envoy"  // Envoy's default text format
	HAProxy  Format = "haproxy"
	W3C      Format = "w3c"
	ALB      Format = "alb"
	Uvicorn  Format = "uvicorn" // only behind a prefix that has the time
	CSV      Format = "csv"
	Custom   Format = "custom" // that of Options.LogFormat
)

// ParseFormat returns the format with the given name, or Auto for "auto" and "".
func ParseFormat(name string) (Format, error) {
	switch f := Format(strings.ToLower(name)); f {
	case Auto, Combined, JSON, Logfmt, Envoy, HAProxy, W3C, ALB, Uvicorn, CSV:
		return f, nil
	case "auto":
		return Auto, nil
	case "common", "clf":
		return Combined, nil
	default:
		return Auto, fmt.Errorf("unknown log format %q; use auto, combined, json, logfmt, envoy, haproxy, w3c, alb, uvicorn or csv, "+
			"or give an nginx or Apache format string with --log-format", name)
	}
}

// DateOrder is the order of day and month in a date that ends with the year.
type DateOrder string

// The date orders. With the zero value, an ambiguous date makes its line unreadable.
const (
	DayFirst   DateOrder = "dmy"
	MonthFirst DateOrder = "mdy"
)

// ParseDateOrder accepts "dmy", "mdy" and "".
func ParseDateOrder(name string) (DateOrder, error) {
	switch o := DateOrder(strings.ToLower(name)); o {
	case "", DayFirst, MonthFirst:
		return o, nil
	}
	return "", fmt.Errorf("unknown date order %q; use dmy or mdy", name)
}

// Mapping takes one of a Record's values from a field of the log.
type Mapping struct {
	// Name is time, ip, method, host, path, status, duration, header:NAME or attr:NAME.
	Name string
	// Field is a JSON key or dotted path, a column, the key of a key=value pair, or a variable
	// of the LogFormat. "none" leaves the value out.
	Field string
	// Unit is that of a duration written as a bare number. Zero means the unit that the
	// field's name implies, or else seconds.
	Unit time.Duration
}

// noField is the Mapping.Field that leaves a value out.
const noField = "none"

var units = map[string]time.Duration{
	"s": time.Second, "ms": time.Millisecond, "us": time.Microsecond, "µs": time.Microsecond, "ns": time.Nanosecond,
}

// ParseMappings parses arguments such as "ip=client.address" and "duration=elapsed:ms".
func ParseMappings(args []string) ([]Mapping, error) {
	var mappings []Mapping
	for _, arg := range args {
		m, err := parseMapping(arg)
		if err != nil {
			return nil, fmt.Errorf("field mapping %q: %w", arg, err)
		}
		if slices.ContainsFunc(mappings, func(other Mapping) bool { return other.Name == m.Name }) {
			return nil, fmt.Errorf("field mapping %q: %s is mapped twice", arg, m.Name)
		}
		mappings = append(mappings, m)
	}
	return mappings, nil
}

func parseMapping(arg string) (Mapping, error) {
	name, field, _ := strings.Cut(arg, "=")
	m := Mapping{Name: strings.TrimSpace(name), Field: strings.TrimSpace(field)}
	if m.Field == "" {
		return m, errors.New("expected NAME=FIELD, such as ip=client.address")
	}
	switch kind, rest, _ := strings.Cut(m.Name, ":"); {
	case kind == "header" && httpsyntax.IsToken(rest):
		m.Name = "header:" + textproto.CanonicalMIMEHeaderKey(rest)
	case kind == "attr" && rest != "":
	case m.Name == "duration":
		if field, unit, ok := strings.CutLast(m.Field, ":"); ok && field != "" {
			m.Unit = units[unit]
			if m.Unit == 0 {
				return m, fmt.Errorf("unknown unit %q; use s, ms, us or ns", unit)
			}
			m.Field = field
		}
	case m.Name == "time" && m.Field == noField:
		return m, errors.New("the time cannot be left out")
	case !slices.Contains([]string{"time", "ip", "method", "host", "path", "status"}, m.Name):
		return m, fmt.Errorf("unknown name %q; use time, ip, method, host, path, status, duration, header:NAME or attr:NAME", m.Name)
	}
	return m, nil
}

package accesslog

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// apacheVariable matches a directive's conditions and modifiers, its argument and its letter.
var apacheVariable = regexp.MustCompile(`%[!<>,\d]*(?:\{([^}]*)\})?[!<>,\d]*(\^[a-zA-Z]{2}|[a-zA-Z])`)

// apacheNames gives directives the names of nginx's variables, or other usual names.
var apacheNames = map[string]string{
	"a": "remote_addr", "h": "remote_host", "u": "remote_user", "r": "request", "m": "request_method", "U": "uri",
	"q": "args", "v": "server_name", "V": "host", "s": "status", "D": "duration_us", "T": "request_time",
	"H": "server_protocol", "p": "server_port", "A": "server_addr", "b": "body_bytes_sent", "B": "body_bytes_sent",
	"I": "request_length", "O": "bytes_sent",
}

// parseApache reads the format string of a LogFormat directive.
func (t *template) parseApache(s string) error {
	for {
		text, rest, found := strings.Cut(s, "%")
		t.addText(text)
		if !found {
			return nil
		}
		if strings.HasPrefix(rest, "%") {
			t.addText("%")
			s = rest[1:]
			continue
		}
		s = s[len(text):]
		match := apacheVariable.FindStringSubmatch(s)
		if match == nil || !strings.HasPrefix(s, match[0]) {
			return fmt.Errorf("%s does not start with a directive such as %%h or %%{User-Agent}i; write %%%% for a percent sign", quote(s))
		}
		written := match[0]
		argument := match[1]
		letter := match[2]
		if letter == "t" {
			t.addApacheTime(written, argument)
		} else {
			t.add(apacheNamed(written, argument, letter))
		}
		s = s[len(match[0]):]
	}
}

func apacheNamed(written, argument, letter string) variable {
	name := apacheNames[letter]
	switch {
	case letter == "i":
		name = "http_" + strings.ReplaceAll(argument, "-", "_")
	case letter == "C":
		name = "cookie_" + argument
	case letter == "T" && (argument == "ms" || argument == "us"):
		name = "duration_" + argument
	case (letter == "a" || letter == "h") && argument == "c": // the connection's peer, which may be a proxy
		name = "address"
	}
	v := nginxNamed(written, cmp.Or(name, unknownName(written)))
	switch letter {
	case "a", "h":
		v.shape = shapeAddress
	case "D", "T":
		v.shape = shapeNumber
	case "q":
		v.lead = '?'
	}
	return v
}

// unknownName returns a field's name that has no usual meaning, whatever written resembles.
func unknownName(written string) string { return "directive " + written }

// addApacheTime adds %t or %{FORMAT}t.
func (t *template) addApacheTime(written, format string) {
	when, rest, _ := strings.Cut(format, ":")
	if when == "begin" || when == "end" {
		format = rest
	}
	v := variable{written: written, name: unknownName(written), atEnd: when == "end"}
	switch format {
	case "":
		v.name = "time_local"
		v.shape = shapeTime
		if v.atEnd {
			v.name = "timestamp" // ranks below the time of the request
		}
		t.addText("[")
		t.add(v)
		t.addText("]")
	case "msec", "usec":
		v.name = "start_time"
		v.shape = shapeNumber
		if v.atEnd {
			v.name = "msec" // as in nginx, the duration is subtracted
		}
		t.add(v)
	case "sec":
		t.addStrftime(v, "%s")
	case "msec_frac", "usec_frac":
		v.piece = pieceFraction
		v.shape = shapeDigits
		v.width = 3
		if format == "usec_frac" {
			v.width = 6
		}
		t.add(v)
	default:
		t.addStrftime(v, format)
	}
}

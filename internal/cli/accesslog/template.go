package accesslog

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// template is one format string: fixed text, then variables that each have fixed text after them.
type template struct {
	head      string
	variables []variable
	raw       bool // values are not escaped
	hasBraces bool // a line can look like JSON
	// clock is the index in LogFormat.names of the field for a time that is logged in pieces, or -1.
	clock int
}

// variable is a place in a line where the server writes a value.
type variable struct {
	written string // as in the format string
	name    string // of its field, which says what the value means
	shape   shape
	width   int  // the most bytes of shapeDigits and shapeLetters
	lead    byte // what a value starts with, if that is certain
	decoded bool // the value is a path that the server has percent-decoded
	piece   timePiece
	atEnd   bool // the piece is of the time of the response

	after string // is empty only for the last variable, or if the shape shows where the value ends

	// The rest is set by compile.
	field    int        // the index of name in LogFormat.names
	used     bool       // the value goes into the record
	joined   []variable // follow without text between; each starts at its lead
	stops    string     // delimiters that the value does not usually contain
	escaped  bool       // the server escapes quotes in the value
	inQuotes bool       // it is escaped, and between quotes
	enclosed bool       // and is all that is between them
}

func (t *template) addText(text string) {
	t.hasBraces = t.hasBraces || strings.Contains(text, "{")
	if n := len(t.variables); n > 0 {
		t.variables[n-1].after += text
	} else {
		t.head += text
	}
}

func (t *template) add(v variable) { t.variables = append(t.variables, v) }

var lineBreak = regexp.MustCompile(`\r?\n\s*`)

// compile checks that a format has what a record needs and that its values can be told apart.
func (f *LogFormat) compile(d definition, fields []Mapping) (*template, error) {
	text := strings.TrimSpace(d.text)
	if strings.HasPrefix(text, "{") {
		text = lineBreak.ReplaceAllString(text, "") // as jsonSplitter does to the log
	}
	t := &template{raw: d.raw, clock: -1}
	var err error
	nginx := len(nginxVariable.FindAllString(text, -1))
	apache := len(apacheVariable.FindAllString(text, -1))
	switch {
	case otherServers.MatchString(text):
		err = errors.New("only the formats of nginx and Apache can be given; the default formats of Envoy and HAProxy, and JSON, are detected")
	case nginx+apache == 0:
		err = fmt.Errorf("%s has no variable such as $remote_addr or %%h; put the format in single quotes, so that the shell keeps them", quote(text))
	case strings.Contains(text, "\n"):
		err = errors.New("the format has a line break, and a request must be on one line; if you copied a directive, copy all of it, with its quotes")
	case nginx >= apache:
		err = t.parseNginx(text)
	default:
		err = t.parseApache(text)
	}
	if err != nil {
		return nil, err
	}

	for _, v := range t.variables {
		f.fieldOf[v.written] = v.name
	}
	n := newNames(f.resolve(fields), nil)
	clock, clockErr := t.chooseClock()
	if clock != "" {
		t.clock = f.addName(clock)
	}
	var hasTime, hasClient bool
	for i := range t.variables {
		v := &t.variables[i]
		uses := n.field(v.name).uses
		v.field = f.addName(v.name)
		v.used = len(uses) > 0 || v.piece != noPiece || strings.HasPrefix(v.name, parameterPrefix)
		hasTime = hasTime || slices.ContainsFunc(uses, isTimeUse)
		hasClient = hasClient || slices.ContainsFunc(uses, isClientUse) || strings.HasPrefix(v.name, parameterPrefix)
	}
	switch {
	case !hasTime && clock == "":
		return nil, cmp.Or(clockErr, errors.New("the format has no time, such as $time_local, $time_iso8601, $msec or %t; "+
			"if another variable holds it, use --field time=VARIABLE"))
	case !hasClient && !slices.Contains(fields, Mapping{Name: "ip", Field: noField}):
		return nil, errors.New("the format has no client, such as $remote_addr or %h; " +
			"if another variable holds the address, use --field ip=VARIABLE, or else --field ip=none")
	}
	if err := t.joinNeighbors(); err != nil {
		return nil, err
	}
	t.findDelimiters()
	return t, nil
}

func (f *LogFormat) addName(name string) int {
	f.names = append(f.names, name)
	return len(f.names) - 1
}

// isTimeUse leaves out $request_time, which is a time only in other servers' logs.
func isTimeUse(u use) bool {
	return (u.role == roleTime && u.name != "requesttime") || u.role == roleDate
}

// isClientUse reports whether a value can identify a client.
func isClientUse(u use) bool {
	if u.role == roleHeader {
		return u.name != "User-Agent" && u.name != "Referer"
	}
	return u.role == roleIP || u.role == roleUser || u.role == roleAttr || u.role == roleCookie || u.role == roleHeaderList
}

// joinNeighbors makes one variable of those that have no text between them, such as
// $host$request_uri, or fails if nothing shows where one ends.
func (t *template) joinNeighbors() error {
	var kept []variable
	for _, v := range t.variables {
		if len(kept) == 0 || kept[len(kept)-1].after != "" || kept[len(kept)-1].shape.endsItself() {
			kept = append(kept, v)
			continue
		}
		group := &kept[len(kept)-1]
		previous := *group
		if n := len(group.joined); n > 0 {
			previous = group.joined[n-1]
		}
		switch {
		case v.lead == '?' && previous.lead != '?', v.lead == '/' && (previous.shape == shapeWord || previous.shape == shapeNumber):
			group.joined = append(group.joined, v)
		case previous.used || v.used:
			return fmt.Errorf("the format is ambiguous, because nothing separates %s from %s; "+
				"if the log has nothing between them either, write both as one unknown variable, such as $skip", previous.written, v.written)
		}
		group.after = v.after
		group.used = group.used || v.used
		if group.shape != shapeWord || (v.shape != shapeWord && v.shape != shapeNumber) {
			group.shape = shapePlain
		}
	}
	t.variables = kept
	return nil
}

func (t *template) findDelimiters() {
	before := t.head
	quotes := 0
	for i := range t.variables {
		v := &t.variables[i]
		quotes += strings.Count(before, `"`)
		v.escaped = !t.raw
		v.inQuotes = quotes%2 == 1 && !t.raw
		v.enclosed = v.inQuotes && strings.HasSuffix(before, `"`) && isQuoted(v.after)
		stops := v.after[:min(1, len(v.after))]
		if last := before[max(0, len(before)-1):]; strings.ContainsAny(last, " \t|,;") {
			stops += last
		}
		for _, c := range []byte(stops) {
			if c < 0x80 && strings.IndexByte(v.shape.ownDelimiters(), c) < 0 {
				v.stops += string(rune(c))
			}
		}
		before = v.after
	}
}

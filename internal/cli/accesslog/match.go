package accesslog

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A match can examine each byte of a line workPerByte times, plus minWork bytes.
const (
	workPerByte = 64
	minWork     = 16 << 10
)

// matcher finds the values of a template's variables in a line. It backtracks, and goes on after
// a match, because a line that can be read in two ways must not be guessed at. regexp would
// report only one match, and take ten times as long.
type matcher struct {
	*template
	line  string
	end   int  // of line without trailing spaces
	loose bool // see variable.extent
	work  int  // what is left of it

	trying, values []string // by variable; values is the first match
	latest         []int    // by variable, the last index at which it can end; empty until needed
	matched        bool
	ambiguous      *variable // differs in a second match

	miss mismatchError
}

// mismatchError is the furthest place in a line at which a template failed.
type mismatchError struct {
	progress int    // bytes that matched
	rest     string // the line from there
	template *template
	variable int // -1 for the template's head, and len(variables) for the end of the line
}

func (m mismatchError) Error() string {
	expected := "the end of the line"
	switch variables := m.template.variables; {
	case m.variable < 0:
		expected = quote(m.template.head)
	case m.variable < len(variables) && variables[m.variable].after == "":
		expected = variables[m.variable].written
	case m.variable < len(variables):
		expected = variables[m.variable].written + " and then " + quote(variables[m.variable].after)
	}
	return fmt.Sprintf("the line does not match --log-format: expected %s at %s", expected, quote(m.rest))
}

// parseFormatted reads a line with the templates of --log-format. s is the line without prefixes.
func (p *parser) parseFormatted(s string) error {
	p.matcher.miss = mismatchError{}
	isJSON := strings.HasPrefix(s, "{")
	var reason error
	for _, loose := range [...]bool{false, true} {
		// A format can start with what looks like a prefix, such as a time.
		for _, line := range slices.Backward(p.layers) {
			for _, t := range p.logFormat.templates {
				if (isJSON && !t.hasBraces) || !p.matcher.match(t, line, loose) {
					continue
				}
				err := p.finishMatch()
				if err == nil {
					return nil
				}
				if reason == nil {
					reason = err
				}
			}
		}
		if reason != nil {
			return reason
		}
	}
	miss := p.matcher.miss
	if isFiller(s) || isServerMessage(s) {
		return errNoRequest
	}
	if isJSON { // Docker or a log shipper may have wrapped the line
		err := p.parseJSON(s)
		if _, inner := errors.AsType[mismatchError](err); err == nil || inner || errors.Is(err, errNoRequest) || p.format == Custom || miss.template == nil {
			return err
		}
	}
	return miss
}

// match reports whether line fits t in at least one way.
func (m *matcher) match(t *template, line string, loose bool) bool {
	m.template = t
	m.line = line
	m.loose = loose
	m.work = minWork + workPerByte*len(line)
	m.matched = false
	m.ambiguous = nil
	m.latest = m.latest[:0]
	if !strings.HasPrefix(line, t.head) {
		m.fail(-1, 0)
		return false
	}
	m.end = len(strings.TrimRight(line, " \t"))
	m.trying = slices.Grow(m.trying[:0], len(t.variables))[:len(t.variables)]
	m.from(0, len(t.head))
	return m.matched
}

// from tries each way to match the variables from index i on to the line from start on.
func (m *matcher) from(i, start int) {
	rest := m.line[start:]
	if i == len(m.variables) {
		if start >= m.end {
			m.succeed()
		} else {
			m.fail(i, start)
		}
		return
	}
	v := &m.variables[i]
	least, most, examined := v.extent(rest, m.loose)
	m.work -= examined + 1
	if least < most && (m.loose || v.shape.hasSpaces()) {
		most = min(most, m.latestEnd(i)-start)
	}
	if v.after == "" && least < most { // the last value takes the rest
		least = max(least, m.end-start)
		most = min(most, least)
	}
	for n := least; n <= most && m.work > 0 && m.ambiguous == nil; n++ {
		skipped := strings.Index(rest[n:min(len(rest), most+len(v.after))], v.after)
		if skipped < 0 {
			break
		}
		n += skipped
		if v.accepts(rest[:n], m.loose) {
			m.trying[i] = rest[:n]
			m.from(i+1, start+n+len(v.after))
		}
	}
	m.fail(i, start)
}

// latestEnd returns the last index at which variable i can end and leave room for the fixed text
// after it. Without this bound, free text would be tried up to each delimiter of the line.
func (m *matcher) latestEnd(i int) int {
	if len(m.latest) == 0 {
		m.latest = slices.Grow(m.latest, len(m.variables))[:len(m.variables)]
		end := len(m.line)
		for j := range slices.Backward(m.variables) {
			// If the text is missing, nothing matches, and the search only finds the place to report.
			if at := strings.LastIndex(m.line[:end], m.variables[j].after); at >= 0 {
				end = at
			}
			m.latest[j] = end
		}
	}
	return m.latest[i]
}

func (m *matcher) succeed() {
	m.work -= len(m.variables)
	if !m.matched {
		m.matched = true
		m.values = append(m.values[:0], m.trying...)
		return
	}
	for i := range m.variables {
		if v := &m.variables[i]; v.used && m.values[i] != m.trying[i] {
			m.ambiguous = v
			return
		}
	}
}

func (m *matcher) fail(variable, progress int) {
	if !m.loose && progress >= m.miss.progress && (progress > m.miss.progress || m.miss.template != m.template) {
		m.miss = mismatchError{progress, m.line[progress:], m.template, variable}
	}
}

var pathEscapes = strings.NewReplacer("%", "%25", "?", "%3F", "#", "%23", " ", "%20")

// finishMatch makes a record of the matcher's values.
func (p *parser) finishMatch() error {
	m := &p.matcher
	switch {
	case m.ambiguous != nil:
		return fmt.Errorf("the line is ambiguous, because %s can start or end in several places; "+
			"put it in quotes in the server's format, or replace it in --log-format with an unknown variable, such as $skip", m.ambiguous.written)
	case m.work <= 0:
		return errors.New("the line is ambiguous, because its values have too many delimiters; put them in quotes in the server's format")
	}
	p.reset()
	p.format = Custom
	var pieces [timePieces]string
	var query []byte
	set := func(v *variable, value string) {
		if !m.raw {
			value = unescape(value)
		}
		if v.decoded {
			value = pathEscapes.Replace(value)
		}
		if name, ok := strings.CutPrefix(v.name, parameterPrefix); ok && value != "" && value != "-" {
			query = fmt.Appendf(query, "&%s=%s", name, value)
		}
		if value != emptyUser {
			p.set(p.names.variables[v.field], value)
		}
	}
	for i := range m.variables {
		v := &m.variables[i]
		value := m.values[i]
		if !v.used {
			continue
		}
		pieces[v.piece] = skipSpaces(value)
		for j, joined := 0, v.joined; j < len(joined); j++ {
			end := lengthBefore(value, string(rune(joined[j].lead)))
			set(v, value[:end])
			v = &joined[j]
			value = value[end:]
		}
		set(v, value)
	}
	if m.clock >= 0 {
		p.set(p.names.variables[m.clock], joinPieces(&pieces))
	}
	err := p.finish()
	if r := &p.record; len(query) > 0 && !strings.Contains(r.Target, "?") {
		r.Target += "?" + string(query[1:])
	}
	return err
}

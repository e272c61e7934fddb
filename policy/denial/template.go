package denial

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// literalBraces is how a template writes {{ itself.
const literalBraces = `{{"{{"}}`

// template is text with placeholders.
type template []part

// part is literal text and the placeholder that follows it, if any.
type part struct {
	text        string
	placeholder *placeholder
	// jsonValue is set for a placeholder in JSON that is outside any string.
	jsonValue bool
}

func parse(text string) (template, error) {
	var t template
	for {
		start := strings.Index(text, "{{")
		if start < 0 {
			return append(t, part{text: text}), nil
		}
		for strings.HasPrefix(text[start+1:], "{{") { // in {{{limit}}}, the outer braces are text
			start++
		}
		if rest, ok := strings.CutPrefix(text[start:], literalBraces); ok {
			t = append(t, part{text: text[:start+2]})
			text = rest
			continue
		}
		name, rest, closed := strings.Cut(text[start+2:], "}}")
		if !closed {
			return nil, fmt.Errorf("%.30q has no closing }}: add it, or write %s for literal braces", text[start:], literalBraces)
		}
		i := slices.IndexFunc(placeholders, func(p placeholder) bool { return p.name == strings.TrimSpace(name) })
		if i < 0 {
			return nil, fmt.Errorf("unknown placeholder %.40q: use one of %s, or write %s for literal braces",
				"{{"+name+"}}", placeholderNames(), literalBraces)
		}
		t = append(t, part{text: text[:start], placeholder: &placeholders[i]})
		text = rest
	}
}

// asJSON returns t as a JSON template, or an error if some values would make it invalid JSON.
func (t template) asJSON() (template, error) {
	t = slices.Clone(t)
	inString := false
	escaped := false
	for i := range t {
		for _, c := range []byte(t[i].text) {
			if c == '"' && !escaped {
				inString = !inString
			}
			escaped = c == '\\' && !escaped
		}
		t[i].jsonValue = !inString
	}
	// A space cannot complete an escape sequence, and null cannot be part of a
	// number. So what is valid with these is valid with any value.
	sample := t.expand(func(p *part) string {
		switch {
		case !p.jsonValue:
			return " "
		case p.placeholder.numeric:
			return "null"
		}
		return `""`
	})
	if err := json.Unmarshal([]byte(sample), new(json.RawMessage)); err != nil {
		return nil, errors.New("invalid JSON: " + err.Error())
	}
	return t, nil
}

func (t template) expand(value func(*part) string) string {
	var b strings.Builder
	for i := range t {
		b.WriteString(t[i].text)
		if t[i].placeholder != nil {
			b.WriteString(value(&t[i]))
		}
	}
	return b.String()
}

// render fills in v. complete is false if a placeholder had no value.
func (t template) render(v *Values) (text string, complete bool) {
	complete = true
	text = t.expand(func(p *part) string {
		value := p.placeholder.escaped(v)
		complete = complete && value != ""
		switch {
		case !p.jsonValue:
			return value
		case p.placeholder.numeric:
			return cmp.Or(value, "null")
		}
		return `"` + value + `"`
	})
	return text, complete
}

// longest is the greatest length that render can return.
func (t template) longest() (n int) {
	for _, p := range t {
		n += len(p.text)
		if p.placeholder != nil {
			n += p.placeholder.longest + len(`""`)
		}
	}
	return n
}

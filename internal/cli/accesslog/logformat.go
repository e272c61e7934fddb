package accesslog

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// LogFormat is the layout of a log's lines, as nginx's log_format or Apache's LogFormat gives it.
// It has several templates if the user gave several formats. It is not changed by reading.
type LogFormat struct {
	templates []*template
	// names are those of the fields that the templates fill.
	names []string
	// fieldOf maps a variable as it is written, such as %D, to its field's name.
	fieldOf map[string]string
}

const (
	commonFormat   = `%h %l %u %t "%r" %>s %b`
	combinedFormat = commonFormat + ` "%{Referer}i" "%{User-Agent}i"`
)

// namedFormats are those that nginx and Apache have built in or in their default configurations.
var namedFormats = map[string]string{
	"common":         commonFormat,
	"combined":       combinedFormat,
	"combinedio":     combinedFormat + " %I %O",
	"vhost_combined": "%v:%p " + combinedFormat,
	"main":           combinedFormat + ` "%{X-Forwarded-For}i"`,
}

var (
	nginxDirective  = regexp.MustCompile(`(?m)(?:^|[;{}])[ \t]*log_format\s`)
	apacheDirective = regexp.MustCompile(`(?im)^[ \t]*(LogFormat|CustomLog)[ \t]+(.*)$`)
	formatName      = regexp.MustCompile(`^[\w-]+$`)
	innerQuotes     = regexp.MustCompile(`'\s+'`)
	otherServers    = regexp.MustCompile(`%(START_TIME|REQ\(|RESPONSE_CODE|ci:|ci\b)`) // Envoy and HAProxy
	configEscapes   = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\'`, `'`, `\t`, "\t", `\n`, "\n", `\r`, "\r")
)

// definition is a format string without the quotes and escapes of a configuration file.
type definition struct {
	text string
	raw  bool // nginx's escape=none
}

// ParseLogFormat parses the values of --log-format, and returns nil if there are none. A value is
// a format string with or without its quotes, one or more whole directives, or a format's name.
// fields must be the Options.Fields that the result is used with.
func ParseLogFormat(values []string, fields []Mapping) (*LogFormat, error) {
	if len(values) == 0 {
		return nil, nil
	}
	f := &LogFormat{fieldOf: map[string]string{}}
	for _, value := range values {
		definitions, err := readDefinitions(value)
		if err != nil {
			return nil, err
		}
		// One usable definition is enough: a configuration also has formats for other purposes.
		before := len(f.templates)
		for _, d := range definitions {
			var t *template
			t, err = f.compile(d, fields)
			if err == nil {
				f.templates = append(f.templates, t)
			}
		}
		if len(f.templates) == before {
			return nil, errors.New(printable(err.Error()))
		}
	}
	return f, nil
}

// resolve returns fields with each variable, such as $tenant or %D, replaced by its field's name.
func (f *LogFormat) resolve(fields []Mapping) []Mapping {
	fields = slices.Clone(fields)
	for i, m := range fields {
		fields[i].Field = cmp.Or(f.fieldOf[m.Field], m.Field)
	}
	return fields
}

// readDefinitions returns at least one definition, or an error.
func readDefinitions(value string) (all []definition, err error) {
	value = strings.NewReplacer("\\\r\n", "", "\\\n", "", "\r\n", "\n").Replace(strings.TrimPrefix(value, bom))
	value = strings.TrimSpace(value)
	for _, at := range nginxDirective.FindAllStringIndex(value, -1) {
		words, _, err := splitWords(value[at[1]:])
		if err != nil {
			return nil, err
		}
		all = append(all, joinWords(words[min(1, len(words)):]))
	}
	var name string
	for _, directive := range apacheDirective.FindAllStringSubmatch(value, -1) {
		words, _, err := splitWords(directive[2])
		if err != nil {
			return nil, err
		}
		if strings.EqualFold(directive[1], "CustomLog") && len(words) > 0 {
			words = words[1:] // the file
		}
		if len(words) > 0 && formatName.MatchString(words[0].text) {
			name = words[0].text
		} else if len(words) > 0 {
			all = append(all, definition{text: words[0].text})
		}
	}
	switch {
	case len(all) > 0:
		return all, nil
	case name != "":
		return lookUpFormat(name)
	case formatName.MatchString(value):
		return lookUpFormat(value)
	}
	return readingsOf(value), nil
}

func lookUpFormat(name string) ([]definition, error) {
	if text, ok := namedFormats[strings.ToLower(name)]; ok {
		return []definition{{text: text}}, nil
	}
	if _, err := ParseFormat(name); err == nil {
		return nil, fmt.Errorf("%s is detected without it; to read no other format, use --format %[1]s", name)
	}
	return nil, fmt.Errorf("%s is not a known format; give its log_format or LogFormat directive, "+
		"or one of common, combined, combinedio, vhost_combined and main", quote(name))
}

// readingsOf returns what a format without its directive can mean. In `"$host" "$request"`, the
// quotes may be those of the log or of the configuration file. The lines of the log will tell.
func readingsOf(value string) []definition {
	readings := []definition{{text: configEscapes.Replace(value)}}
	if text, ok := strings.CutSuffix(readings[0].text, ";"); ok {
		readings = append(readings, definition{text: text})
	}
	if innerQuotes.MatchString(value) && strings.ContainsAny(value[:strings.IndexByte(value, '\'')], "$%") {
		value = "'" + strings.TrimRight(value, "';") + "'" // several pieces, whose outer quotes the shell took
	}
	words, rest, err := splitWords(value)
	if err != nil || rest != "" || len(words) == 0 {
		return readings
	}
	isName := func(w word) bool {
		return !w.quoted && !strings.ContainsAny(w.text, "$%") && !strings.HasPrefix(w.text, "escape=")
	}
	if isName(words[0]) {
		words = words[1:] // nginx's
	} else if len(words) == 2 && isName(words[1]) {
		words = words[:1] // Apache's
	}
	if len(words) == 0 || slices.ContainsFunc(words, func(w word) bool { return !w.quoted && !strings.HasPrefix(w.text, "escape=") }) {
		return readings
	}
	return append(readings, joinWords(words))
}

// word is an argument of a directive.
type word struct {
	text   string
	quoted bool
}

// splitWords returns the arguments of a directive, and what follows its semicolon.
func splitWords(s string) (words []word, rest string, err error) {
	const ends = " \t\r\n;"
	for {
		s = strings.TrimLeft(s, " \t\r\n")
		switch {
		case s == "":
			return words, "", nil
		case s[0] == ';':
			return words, s[1:], nil
		case s[0] == '#':
			_, s, _ = strings.Cut(s, "\n")
		case s[0] == '"' || s[0] == '\'':
			end := 1
			for ; end < len(s) && s[end] != s[0]; end++ {
				if s[end] == '\\' {
					end++
				}
			}
			if end >= len(s) || (end+1 < len(s) && strings.IndexByte(ends, s[end+1]) < 0) {
				return nil, "", fmt.Errorf("the quotes do not pair up in %s; if the shell removed some, "+
					`save the directive in a file and use --log-format "$(cat FILE)"`, quote(s))
			}
			words = append(words, word{configEscapes.Replace(s[1:end]), true})
			s = s[end+1:]
		default:
			end := lengthBefore(s, ends)
			words = append(words, word{text: configEscapes.Replace(s[:end])})
			s = s[end:]
		}
	}
}

// joinWords returns the format that nginx makes of the arguments after the name.
func joinWords(words []word) (d definition) {
	if len(words) > 0 && strings.HasPrefix(words[0].text, "escape=") {
		d.raw = words[0].text == "escape=none"
		words = words[1:]
	}
	var text strings.Builder
	for _, w := range words {
		text.WriteString(w.text)
	}
	d.text = text.String()
	return d
}

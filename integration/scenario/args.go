package scenario

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// split splits text at spaces and tabs outside double quotes.
func split(text string) ([]string, error) {
	var words []string
	var word strings.Builder
	quoted := false
	escaped := false
	flush := func() {
		if word.Len() > 0 {
			words = append(words, word.String())
			word.Reset()
		}
	}
	for _, c := range text {
		switch {
		case escaped:
			escaped = false
		case quoted && c == '\\':
			escaped = true
		case c == '"':
			quoted = !quoted
		case !quoted && (c == ' ' || c == '\t'):
			flush()
			continue
		}
		word.WriteRune(c)
	}
	if quoted {
		return nil, errors.New(`a text in double quotes does not end`)
	}
	flush()
	return words, nil
}

// args holds the arguments and options of one command, which its parser consumes. It keeps the
// first error, which finish returns.
type args struct {
	arguments []string
	options   map[string]string
	known     []string // options that were asked for, for messages
	err       error
}

// newArgs sorts the words after a command's name into arguments and options.
func newArgs(list []string) *args {
	in := &args{options: make(map[string]string)}
	for _, word := range list {
		name, value, isOption := strings.Cut(word, "=")
		switch {
		case !isOption:
			in.arguments = append(in.arguments, word)
		case name == "" || value == "":
			in.errorf("%q: an option is NAME=VALUE without spaces", word)
		default:
			if _, twice := in.options[name]; twice {
				in.errorf("option %s is given twice", name)
			}
			in.options[name] = value
		}
	}
	return in
}

// errorf records an error, unless there already is one.
func (in *args) errorf(format string, args ...any) {
	if in.err == nil {
		in.err = fmt.Errorf(format, args...)
	}
}

// argument consumes the next word that is not an option.
func (in *args) argument(what string) string {
	if len(in.arguments) == 0 {
		in.errorf("%s is missing", what)
		return ""
	}
	next := in.arguments[0]
	in.arguments = in.arguments[1:]
	return next
}

// flag consumes the given word at any position, and reports whether it was present.
func (in *args) flag(name string) bool {
	in.known = append(in.known, name)
	i := slices.Index(in.arguments, name)
	if i >= 0 {
		in.arguments = slices.Delete(in.arguments, i, i+1)
	}
	return i >= 0
}

// option consumes an option and returns its value, or fallback if it is absent.
func (in *args) option(name, fallback string) string {
	in.known = append(in.known, name+"=")
	value, given := in.options[name]
	if !given {
		return fallback
	}
	delete(in.options, name)
	return value
}

// number consumes an integer option whose minimum is least.
func (in *args) number(name string, fallback, least int) int {
	text := in.option(name, strconv.Itoa(fallback))
	n, err := strconv.Atoi(text)
	if err != nil || n < least {
		in.errorf("%s must be a number of at least %d, got %q", name, least, text)
	}
	return n
}

// duration parses text. what names the value in errors.
func (in *args) duration(what, text string) time.Duration {
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 {
		in.errorf("%s must be a duration such as 5s or 200ms, got %q", what, text)
	}
	return d
}

// finish returns the first error. A word that was not consumed is an error too.
func (in *args) finish() error {
	for name := range in.options {
		in.unknown("option", name+"=")
	}
	for _, word := range in.arguments {
		in.unknown("word", word)
	}
	return in.err
}

func (in *args) unknown(what, name string) {
	if near := policy.Nearest(name, in.known); near != "" {
		in.errorf("unknown %s %s: did you mean %s?", what, name, near)
		return
	}
	in.errorf("unknown %s %s", what, name)
}

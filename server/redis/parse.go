package redis

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// protocolError is input after which the start of the next command is unknown.
type protocolError string

func (e protocolError) Error() string { return "Protocol error: " + string(e) }

const (
	errArrayLength protocolError = "invalid multibulk length"
	errBulkLength  protocolError = "invalid bulk length"
	errQuotes      protocolError = "unbalanced quotes in request"
	errTLS         protocolError = "this port does not use TLS"
)

// maxHeader is the length of the longest line that gives a length.
const maxHeader = len("*-9223372036854775808\r\n")

// parse reads the first command of in, and appends its arguments to args. They may share in's
// memory. size is the command's length, or 0 if it is incomplete, which an input of limits.bytes
// never is. A blank line and an empty array are commands without arguments.
func parse(in string, args []string, limits *clientLimits) (_ []string, size int, err error) {
	in = in[:min(len(in), limits.bytes)]
	switch {
	case in == "":
	case in[0] == '*':
		args, size, err = parseArray(in, args, limits)
	case strings.HasPrefix(in, "\x16\x03"):
		err = errTLS
	default:
		args, size, err = parseInline(in, args, limits)
	}
	if size == 0 && err == nil && len(in) == limits.bytes {
		err = limits.exceeded("too big request")
	}
	return args, size, err
}

func (l *clientLimits) exceeded(what protocolError) error {
	when := ""
	if l == &anonymous {
		when = "before AUTH, "
	}
	return fmt.Errorf("%w (%sa command may have %d arguments and %d bytes)", what, when, l.args, l.bytes)
}

func parseArray(in string, args []string, limits *clientLimits) ([]string, int, error) {
	count, at, ok := parseHeader(in)
	switch {
	case !ok:
		return args, 0, errArrayLength
	case count > int64(limits.args):
		return args, 0, limits.exceeded(errArrayLength)
	}
	for range count {
		if at == len(in) {
			return args, 0, nil
		}
		if in[at] != '$' {
			return args, 0, protocolError("expected '$', got '" + in[at:at+1] + "'")
		}
		length, n, ok := parseHeader(in[at:])
		at += n
		switch {
		case !ok || length < 0:
			return args, 0, errBulkLength
		case length > int64(limits.bytes-at-2):
			return args, 0, limits.exceeded(errBulkLength)
		}
		end := at + int(length)
		if n == 0 || end+2 > len(in) {
			return args, 0, nil
		}
		if in[end] != '\r' || in[end+1] != '\n' {
			return args, 0, errBulkLength
		}
		args = append(args, in[at:end])
		at = end + 2
	}
	return args, at, nil
}

// parseHeader reads a line such as "$12\r\n". size is 0 if the line is incomplete.
func parseHeader(in string) (n int64, size int, ok bool) {
	if len(in) > 4 { // nearly all lengths have one or two digits
		first := in[1] - '0'
		second := in[2] - '0'
		switch {
		case first <= 9 && in[2:4] == "\r\n":
			return int64(first), 4, true
		case 1 <= first && first <= 9 && second <= 9 && in[3:5] == "\r\n":
			return int64(10*first + second), 5, true
		}
	}
	for i := 1; i < min(len(in), maxHeader); i++ {
		if in[i] == '\n' {
			if in[i-1] != '\r' {
				return 0, 0, false
			}
			n, ok = protocol.ParseInt(in[1 : i-1])
			return n, i + 1, ok
		}
	}
	return 0, 0, len(in) < maxHeader
}

// parseInline reads a line of words, as typed into telnet.
func parseInline(in string, args []string, limits *clientLimits) ([]string, int, error) {
	line, _, complete := strings.Cut(in, "\n")
	if !complete {
		return args, 0, nil
	}
	for rest := line; ; {
		rest = strings.TrimLeft(rest, spaces)
		if rest == "" {
			return args, len(line) + 1, nil
		}
		if len(args) == limits.args {
			return args, 0, limits.exceeded("too big inline request")
		}
		end := strings.IndexAny(rest, " \t\r\"'")
		if end < 0 {
			end = len(rest)
		}
		word := rest[:end]
		rest = rest[end:]
		if rest != "" && (rest[0] == '"' || rest[0] == '\'') {
			quoted, after, ok := unquote(rest)
			if !ok {
				return args, 0, errQuotes
			}
			word += quoted
			rest = after
		}
		args = append(args, word)
	}
}

const spaces = " \t\r\v\f"

// unquote reads the quoted text with which s begins. It must end the word.
func unquote(s string) (text, rest string, ok bool) {
	var b []byte
	quote := s[0]
	for i := 1; i < len(s); i++ {
		char := s[i]
		switch {
		case char == quote:
			rest = s[i+1:]
			return string(b), rest, rest == "" || strings.Contains(spaces, rest[:1])
		case char != '\\' || i+1 == len(s):
		case quote == '"':
			var n int
			char, n = unescape(s[i+1:])
			i += n
		case s[i+1] == quote:
			char = quote
			i++
		}
		b = append(b, char)
	}
	return "", "", false
}

// unescape reads what follows a backslash in double quotes.
func unescape(s string) (char byte, size int) {
	if len(s) >= 3 && s[0] == 'x' {
		if n, err := strconv.ParseUint(s[1:3], 16, 8); err == nil {
			return byte(n), 3
		}
	}
	if i := strings.IndexByte("nrtba", s[0]); i >= 0 {
		return "\n\r\t\b\a"[i], 1
	}
	return s[0], 1
}

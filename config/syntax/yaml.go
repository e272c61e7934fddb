package syntax

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// Braces end an unquoted value inside [] or {}, so [${VAR}] is not valid YAML.
// People write it anyway. These private-use characters stand in for the braces
// of placeholders while such a file is parsed.
const openBrace, closeBrace = "\ue000", "\ue001"

var (
	placeholder   = regexp.MustCompile(`\$\{(\w+(?::-[^{}\n]*)?)\}`)
	restoreBraces = strings.NewReplacer(openBrace, "{", closeBrace, "}")
	// The library rejects any version directive but 1.1.
	version12 = regexp.MustCompile(`^((?:\s|#[^\n]*\n)*%YAML 1\.)2`)
)

func (p *parser) parseYAML(data []byte) (Node, *Error) {
	if err := checkCharacters(data); err != nil {
		return Node{}, err
	}
	if version12.Match(data) {
		data = version12.ReplaceAll(data, []byte("${1}1"))
	}
	n, err := p.parseBatched(data, batchBytes)
	if err == nil || err.TooLarge {
		return n, err
	}

	// A wrong cut can cause an error, so the whole file has the last word. But its tree is built
	// up to a real error, and that may be too much for the memory.
	n, ofWhole := p.parseWith(p.newConverter(len(data)), data)
	if ofWhole != nil && ofWhole.TooLarge && err != errNotBatched {
		return Node{}, err
	}
	return n, ofWhole
}

// parseWith has the library parse text, and c convert the result.
func (p *parser) parseWith(c *converter, text []byte) (Node, *Error) {
	document, err := p.yamlDocument(text)
	if err != nil && !err.TooLarge && placeholder.Match(text) && !bytes.ContainsAny(text, openBrace+closeBrace) {
		c.masked = true
		document, err = p.yamlDocument(placeholder.ReplaceAll(text, []byte("$$"+openBrace+"${1}"+closeBrace)))
	}
	if document == nil {
		return Node{}, err
	}
	return c.convert(document, 0)
}

// checkCharacters reports the first character that YAML forbids. The library would not give its line.
func checkCharacters(data []byte) *Error {
	if i := bytes.IndexFunc(data, forbiddenInYAML); i >= 0 {
		r, _ := utf8.DecodeRune(data[i:])
		return errorf(lineAt(data, i), "invalid YAML: the character %U is not allowed: remove it", r)
	}
	return nil
}

// forbiddenInYAML follows YAML 1.2.2, section 5.1.
func forbiddenInYAML(r rune) bool {
	switch {
	case r < ' ':
		return r != '\t' && r != '\n' && r != '\r'
	case r >= 0x7f && r < 0xa0:
		return r != 0x85 // next line
	}
	return r == 0xfffe || r == 0xffff
}

// yamlDocument returns the only document of data that is not empty, or nil.
func (p *parser) yamlDocument(data []byte) (*yaml.Node, *Error) {
	text := &Reader{parser: p, text: data}
	decoder := yaml.NewDecoder(text)
	var found *yaml.Node
	for {
		var next yaml.Node
		switch err := decoder.Decode(&next); {
		case text.Refusal != nil:
			return nil, text.Refusal
		case errors.Is(err, io.EOF):
			return found, nil
		case err != nil:
			return nil, yamlError(data, err)
		case next.Content[0].ShortTag() == "!!null":
		case found != nil:
			return nil, errorf(next.Line, "a second YAML document begins here: merge the two, or give each policy its own file in policies_dir")
		default:
			found = next.Content[0]
		}
	}
}

var (
	errorParts = regexp.MustCompile(`^(?:yaml: )?(?:line ([0-9]+): )?(.*)$`)
	// The library counts the lines of its parser's errors from 0, and leaves
	// out the line when it is the first.
	countsFrom0 = regexp.MustCompile(`^did not find expected (node content|key|',' or '[]}]'|'-' indicator|<document start>)|` +
		`^found (undefined tag handle|duplicate %(YAML|TAG) directive|incompatible YAML document)`)
	onLine1       = regexp.MustCompile(`^(mapping values|block|found|could not find|did not find) `)
	unknownAnchor = regexp.MustCompile(`^unknown anchor '(.*)' referenced$`)
)

// ExplainYAML adds the right line and a hint to a syntax error that the YAML
// library found in data. It is for formats that cannot use [Parse].
func ExplainYAML(data []byte, err error) *Error {
	if forbidden := checkCharacters(data); forbidden != nil {
		return forbidden
	}
	explained := yamlError(data, err)
	explained.Detail += pasteHint(data)
	return explained
}

func yamlError(data []byte, err error) *Error {
	line := 0
	detail := err.Error()
	if parts := errorParts.FindStringSubmatch(detail); parts != nil {
		line, _ = strconv.Atoi(parts[1]) // 0 if there is none
		detail = parts[2]
	}
	if countsFrom0.MatchString(detail) || (line == 0 && onLine1.MatchString(detail)) {
		line++
	}
	switch anchor := unknownAnchor.FindStringSubmatch(detail); {
	case anchor != nil:
		alias := regexp.MustCompile(`\*` + regexp.QuoteMeta(anchor[1]) + `([^\w-]|$)`)
		if at := alias.FindIndex(data); at != nil {
			line = lineAt(data, at[0])
		}
		detail += " (define an anchor before its first use)"
	case strings.Contains(detail, "cannot start any token"):
		detail += " (YAML is indented with spaces, not tabs; quote a value that begins with a special character)"
	case strings.Contains(detail, "alphabetic or numeric character"):
		detail += " (quote a value that begins with * or &)"
	case strings.HasSuffix(detail, "',' or '}'"):
		detail += " (quote a value that has braces, brackets or ? in it)"
	}
	return errorf(line, "invalid YAML: %s", detail)
}

package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

var (
	admitNames     = []string{"request", "policy", "key", "attributes", "cost", "costs", "amounts", "receipt", "on_unreachable", "id", "charged", "rate", "name", "cached_denials"}
	describedNames = []string{"method", "path", "host", "peer", "ip", "headers", "query", "body", "body_error", "app_path", "other_paths"}
)

const exampleAdmit = `{"request":{"method":"GET","path":"/orders","peer":"203.0.113.9"}}`

// decodeAdmit decodes the body of POST /v1/admit.
func decodeAdmit(data []byte) (*admitCall, error) {
	r, err := jsonreader.New(data, exampleAdmit)
	if err != nil {
		return nil, err
	}
	c := readAdmitCall(&r)
	return c, c.invalid
}

// readAdmitCall reads one call. It stores any error in the call's invalid field.
func readAdmitCall(r *jsonreader.Reader) *admitCall {
	c := new(admitCall)
	c.Attributes = &c.described
	c.described.init()
	c.invalid = r.Object(admitNames, func(name string) error { return readAdmitField(r, c, name) })
	if c.invalid == nil {
		c.invalid = cmp.Or(c.checkCombination(), c.finish(), c.Validate())
	}
	return c
}

// readAdmitField reads the value of the named field into c.
func readAdmitField(r *jsonreader.Reader, c *admitCall, name string) (err error) {
	d := &c.described
	switch name {
	case "request":
		err = response.PrefixField(name, readDescribed(r, d))
	case "rate":
		c.hasRate = true
		c.rate, err = r.Text(name)
	case "name":
		c.name, err = r.RepeatedText(name)
	case "key":
		c.DefaultKey, err = readApplicationKey(r, name)
		c.lacksKey = c.DefaultKey == ""
	case "attributes":
		d.custom = make(map[string]string)
		err = response.PrefixField(name, r.Members(func(name string) (err error) {
			d.custom[name], err = r.Scalar()
			return err
		}))
	case "charged":
		d.Record.Enclosing, err = readEnclosingCharges(r, name)
	case "on_unreachable":
		c.OnUnreachable, err = readFailureMode(r, name)
	default:
		err = readCheckField(r, &c.checkRequest, name)
	}
	return err
}

// checkCombination returns an error if c lacks a field, or has two that exclude each other.
func (c *admitCall) checkCombination() error {
	switch {
	case c.described.Request == nil:
		return response.Invalid("request", "is required, as in "+exampleAdmit)
	case c.hasRate && c.Policy != "":
		return response.Invalid("rate", "applies instead of a policy: give either rate or policy")
	case c.hasRate && c.name == "":
		return response.Invalid("name", `is required with rate: it identifies the counter, as in "POST /login"`)
	case !c.hasRate && c.name != "":
		return response.Invalid("name", `needs a rate such as "5/min"; to apply a policy, write policy instead`)
	}
	return nil
}

// readApplicationKey reads the result of the application's key function, and returns a valid key or
// "". The limited client often chooses that text, so it is counted even if it is too long or is not
// valid Unicode, as in the Go middleware.
func readApplicationKey(r *jsonreader.Reader, field string) (string, error) {
	text, err := r.LenientText(field)
	if err != nil || text == "" {
		return "", err
	}
	return policy.PlainKey(text), nil
}

// readEnclosingCharges reads what an earlier admission has charged the same request.
func readEnclosingCharges(r *jsonreader.Reader, field string) ([]policy.ChargedCounter, error) {
	text, err := r.Text(field)
	if err != nil {
		return nil, err
	}
	counters, ok := policy.DecodeCharged(text)
	if !ok {
		return nil, response.Invalid(field, "must be the unchanged value of charged in an earlier answer for the same request")
	}
	return counters, nil
}

// readFailureMode reads a value of on_unreachable.
func readFailureMode(r *jsonreader.Reader, field string) (*policy.Unreachable, error) {
	text, err := r.Text(field)
	mode, known := policy.ParseUnreachable(text)
	if err == nil && !known {
		err = response.Invalid(field, fmt.Sprintf("must be local, share, allow or deny, got %q", response.Clip(text)))
	}
	return &mode, err
}

// readDescribed reads the description of a request into d.
func readDescribed(r *jsonreader.Reader, d *describedRequest) error {
	described := &d.room.request
	described.Header = make(http.Header)
	d.Request = described
	var target, query, bodyError string
	err := r.Object(describedNames, func(name string) (err error) {
		switch name {
		case "method":
			described.Method, err = readLatin1(r, name)
		case "path":
			target, err = readLatin1(r, name)
		case "host":
			described.Host, err = readLatin1(r, name)
		case "peer":
			described.RemoteAddr, err = r.Text(name)
		case "ip":
			d.ip, err = readClientAddress(r, name)
		case "headers":
			err = r.Array(name, func(i int) error {
				if err := readHeaderLine(r, d); err != nil {
					return response.PrefixField(fmt.Sprintf("headers[%d]", i), err)
				}
				return nil
			})
		case "query":
			d.hasQuery = true
			query, err = readLatin1(r, name)
		case "body":
			err = readDescribedBody(r, d)
		case "body_error":
			bodyError, err = r.Text(name)
		case "app_path":
			d.paths.App, err = readLatin1(r, name)
		case "other_paths":
			d.paths.Others, err = readOtherPaths(r, name)
		}
		return err
	})
	if err == nil && described.Method == "" {
		err = response.Invalid("method", "is required")
	}
	if bodyError != "" {
		d.hasBody = true
		d.SetBodyError(errors.New(bodyError))
	}
	if query != "" {
		target += "?" + query
	}
	host, path, query := request.SplitTarget(target)
	d.path = path
	d.hasQuery = d.hasQuery || query != ""
	described.Host = cmp.Or(described.Host, host)
	// Go keeps the bytes of a parameter, but Node.js and Python read %FE and %FF as the same text.
	query = httpsyntax.MarkUndecodable(query)
	d.room.url = url.URL{Path: httpsyntax.Unescape(path), RawPath: path, RawQuery: query}
	described.URL = &d.room.url
	return err
}

// readClientAddress reads an address that the application has found. It may have a port, which some proxies
// put into their forwarding header.
func readClientAddress(r *jsonreader.Reader, field string) (netip.Addr, error) {
	text, err := r.Text(field)
	addr, valid := request.ParseAddress(text)
	if err == nil && !valid {
		// The message omits the value, which may be part of a key.
		err = response.Invalid(field, "must be one IP address, such as 203.0.113.9; leave it out if there is none")
	}
	return addr, err
}

// readOtherPaths reads a list of paths.
func readOtherPaths(r *jsonreader.Reader, field string) (paths []string, err error) {
	err = r.Array(field, func(i int) error {
		if i == httpsyntax.MaxOtherPaths {
			return response.Invalid(field, fmt.Sprintf("must have at most %d paths", httpsyntax.MaxOtherPaths))
		}
		path, err := readLatin1(r, field)
		paths = append(paths, path)
		return err
	})
	return paths, err
}

// readHeaderLine reads [name, value], or [name] for a header whose value is withheld.
func readHeaderLine(r *jsonreader.Reader, d *describedRequest) error {
	line := make([]string, 0, 2)
	err := r.Array("", func(int) error {
		text, err := readLatin1(r, "")
		line = append(line, text)
		return err
	})
	switch {
	case err != nil:
	case len(line) == 1:
		d.withheld = append(d.withheld, line[0])
	case len(line) == 2:
		d.Request.Header.Add(line[0], line[1])
	default:
		err = response.Invalid("", "must be [name, value], or [name] to withhold the value")
	}
	return err
}

var errBodyNotSent = errors.New("the body is too large for the middleware, or was read before it ran")

// readDescribedBody reads a request's body, or false for one that the caller cannot send.
func readDescribedBody(r *jsonreader.Reader, d *describedRequest) error {
	d.hasBody = true
	if r.Next() == 'f' {
		r.Value()
		d.SetBodyError(errBodyNotSent)
		return nil
	}
	body, err := readLatin1(r, "body")
	d.Request.Body = io.NopCloser(strings.NewReader(body))
	return err
}

// readLatin1 reads a string in which each character stands for one byte. A request need not be
// valid UTF-8, and this is how Node.js and WSGI present it.
func readLatin1(r *jsonreader.Reader, field string) (string, error) {
	text, err := r.Text(field)
	if isASCII := utf8.RuneCountInString(text) == len(text); isASCII {
		return text, err
	}
	var b strings.Builder
	b.Grow(len(text))
	for _, c := range text {
		if c > unicode.MaxLatin1 {
			return "", response.Invalid(field, "must have one character from U+0000 to U+00FF for each byte: decode the bytes as Latin-1")
		}
		b.WriteByte(byte(c))
	}
	return b.String(), err
}

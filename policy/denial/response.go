package denial

import (
	"fmt"
	"iter"
)

// Header is a response header whose value may have placeholders. Its name must be a token.
type Header struct{ Name, Value string }

// Response is a compiled denial. It is immutable.
type Response struct {
	contentType string
	body        template // nil: the problem document
	headers     []header
}

// Compile checks a denial and parses its templates. It calls fault for each
// error, with the name of the setting. After that the Response is not usable.
func Compile(body, contentType string, headers []Header, fault func(field, format string, args ...any)) *Response {
	r := new(Response)
	var err error
	r.contentType, err = contentTypeOf(body, contentType)
	if err != nil {
		fault("content_type", "%v", err)
	}
	r.body, err = compileBody(body, r.contentType)
	if err != nil {
		fault("body", "%v", err)
	}
	size := 0
	for i, h := range headers {
		if err := checkHeaderName(h.Name); err != nil {
			fault(fmt.Sprintf("headers[%d].name", i), "%v", err)
		}
		value, err := compileHeaderValue(h.Value)
		if err != nil {
			fault(fmt.Sprintf("headers[%d].value", i), "%v", err)
		}
		r.headers = append(r.headers, header{h.Name, value})
		size += len(h.Name) + len(": \r\n") + value.longest()
	}
	if len(headers) > maxHeaders {
		fault("headers", "must be at most %d, got %d", maxHeaders, len(headers))
	} else if size > maxHeaderBytes {
		fault("headers", "can take %d bytes with their placeholders filled in; shorten them to %d", size, maxHeaderBytes)
	}
	return r
}

// ContentType is the value of Content-Type. Empty: that of a problem document.
func (r *Response) ContentType() string { return r.contentType }

// Body renders the body. ok is false if the policy has none.
func (r *Response) Body(v *Values) (body string, ok bool) {
	body, _ = r.body.render(v)
	return body, r.body != nil
}

// Headers yields the names and rendered values of the headers, in order. It
// skips those with a placeholder that has no value.
func (r *Response) Headers(v *Values) iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for _, h := range r.headers {
			if value, complete := h.value.render(v); complete && !yield(h.name, value) {
				return
			}
		}
	}
}

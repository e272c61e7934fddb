package policy

import (
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy/denial"
)

// Denial is the response to a request that a policy denies, in the middleware and behind a
// gateway. The zero value is a problem document (RFC 9457). It is not used when the limiter
// could not decide.
//
// Body and header values may have the placeholders {{retry_after}} and {{reset}} (seconds),
// {{limit}}, {{remaining}}, {{status}}, {{policy}}, {{method}} and {{path}}. Values are
// percent-encoded, which makes them safe in JSON, HTML, XML and headers. In JSON, a
// placeholder outside a string is a whole value. A number that does not exist, such as
// retry_after for a blocked key, is null there and empty in other text, and a header that
// needs it is not sent. {{"{{"}} stands for two literal braces.
type Denial struct {
	// Body is the response body: UTF-8 text of at most 16 KiB. Empty: the problem document.
	Body string `json:"body,omitempty" yaml:"body,omitempty"`
	// ContentType is the media type of Body. Empty: JSON, XML, HTML or plain text, by how
	// Body begins.
	ContentType string `json:"content_type,omitempty" yaml:"content_type,omitempty"`
	// Headers are set on the response: at most 16, of 2 KiB in all. Those that frame a
	// response, Cache-Control, and those of CORS and gRPC are not allowed.
	Headers []Field `json:"headers,omitempty" yaml:"headers,omitempty"`
}

func (d *Denial) validate(report reportFunc) {
	headers := make([]denial.Header, len(d.Headers))
	for i, h := range d.Headers {
		if !httpsyntax.IsToken(h.Name) {
			report(indexed("headers", i)+".name", "must be a header name, got %q", clip(h.Name))
		}
		headers[i] = denial.Header(h)
	}
	denial.Compile(d.Body, d.ContentType, headers, report)
}

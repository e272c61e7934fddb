package denial

import (
	"errors"
	"fmt"
	"strings"
)

// Gateways have little room for headers: HAProxy takes about 100 lines, and
// nginx treats a response that exceeds its buffer as an outage.
const (
	maxHeaders     = 16
	maxHeaderBytes = 2 << 10
)

type header struct {
	name  string
	value template
}

// checkHeaderName rejects the headers that would corrupt the response or mislead a gateway.
func checkHeaderName(name string) error {
	var reason string
	switch lower := strings.ToLower(name); lower {
	case "content-type":
		reason = "use content_type"
	case "content-length", "content-encoding", "transfer-encoding", "connection", "proxy-connection", "keep-alive", "te", "trailer", "upgrade":
		reason = "it describes how the response is transferred; remove it"
	case "cache-control":
		reason = "a denial always has Cache-Control: no-store; remove it"
	case "x-ratelimit-status", "x-ratelimit-body":
		reason = "gateways read it from the limiter; choose another name"
	default:
		switch {
		case strings.HasPrefix(lower, "access-control-"):
			reason = "use http.cors_origins, or WithCORS in the middleware"
		case strings.HasPrefix(lower, "grpc-"):
			reason = "gRPC reserves it, and gRPC callers get their status without it; remove it"
		default:
			return nil
		}
	}
	return fmt.Errorf("%.80q cannot be set: %s", name, reason)
}

func compileHeaderValue(value string) (template, error) {
	value = strings.Trim(value, " ")
	switch {
	case value == "":
		return nil, errors.New("is required")
	case len(value) > maxHeaderBytes:
		return nil, fmt.Errorf("must be at most %d bytes, got %d", maxHeaderBytes, len(value))
	case strings.ContainsFunc(value, notPrintableASCII):
		return nil, fmt.Errorf("must be one line of printable ASCII, got %.80q", value)
	}
	return parse(value)
}

func notPrintableASCII(c rune) bool { return c < ' ' || c > '~' }

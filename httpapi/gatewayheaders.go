package httpapi

import (
	"net/http"
	"strings"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/httpsyntax"
)

const (
	// gatewayBodyHeader repeats the body of a refusal for nginx, whose auth_request
	// passes on headers only.
	gatewayBodyHeader = "X-Ratelimit-Body"
	// maxGatewayHeaderBytes leaves room within 8 KiB for the status line and for
	// the headers that are set last, of which Grpc-Message is the longest.
	maxGatewayHeaderBytes = 8<<10 - response.MaxGRPCMessage - 256
)

var lineBreaks = strings.NewReplacer("\r", " ", "\n", " ")

// repeatBody copies the body of response into gatewayBodyHeader.
func repeatBody(h http.Header, response *response.Refusal) {
	if response.HasBody {
		httpsyntax.SetHeader(h, gatewayBodyHeader, lineBreaks.Replace(response.Body))
		return
	}
	p := *response.Problem
	if p.Status == http.StatusForbidden {
		// nginx has asked for denials as 403, and sends them to its client as 429.
		p.Status = http.StatusTooManyRequests
	}
	httpsyntax.SetHeader(h, gatewayBodyHeader, strings.TrimSpace(string(p.EncodeForCaller())))
}

// fitGatewayHeaders drops optional headers until h fits into a gateway's buffer.
// nginx treats a response that does not fit as an outage, and may admit the request.
func fitGatewayHeaders(h http.Header) {
	for _, name := range []string{gatewayBodyHeader, "Ratelimit-Policy", "Ratelimit"} {
		if headerBytes(h) <= maxGatewayHeaderBytes {
			return
		}
		delete(h, name)
	}
}

// headerBytes returns the size of h in HTTP/1.
func headerBytes(h http.Header) (n int) {
	for name, values := range h {
		for _, value := range values {
			n += len(name) + len(value) + len(": \r\n")
		}
	}
	return n
}

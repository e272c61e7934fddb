package response

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// grpcCode is a gRPC status code.
type grpcCode int

const (
	grpcInvalidArgument   grpcCode = 3
	grpcResourceExhausted grpcCode = 8
	grpcInternal          grpcCode = 13
	grpcUnavailable       grpcCode = 14
	grpcUnauthenticated   grpcCode = 16
)

// MaxGRPCMessage bounds Grpc-Message, in bytes.
const MaxGRPCMessage = 512

// GRPCTypeOf returns the content type of responses to a gRPC or gRPC-Web
// request, and "" for any other request.
func GRPCTypeOf(r *http.Request) string {
	mediaType, codec, _ := strings.Cut(mediaTypeOf(r), "+")
	if mediaType != "application/grpc" && mediaType != "application/grpc-web" && mediaType != "application/grpc-web-text" {
		return ""
	}
	if codec == "proto" || codec == "json" { // some clients expect their codec back
		return mediaType + "+" + codec
	}
	return mediaType
}

// mediaTypeOf returns the Content-Type of r in lower case, without parameters.
func mediaTypeOf(r *http.Request) string {
	lines := r.Header["Content-Type"]
	if len(lines) == 0 {
		return ""
	}
	mediaType, _, _ := strings.Cut(lines[0], ";")
	return strings.ToLower(strings.TrimSpace(mediaType))
}

// grpcCodeOf returns the gRPC code for the HTTP status of a refusal that is not a denial.
func grpcCodeOf(status int) grpcCode {
	switch {
	case status == http.StatusUnauthorized:
		return grpcUnauthenticated
	case status == http.StatusServiceUnavailable:
		return grpcUnavailable
	case status >= http.StatusInternalServerError:
		return grpcInternal
	}
	return grpcInvalidArgument
}

// writeGRPC sends a trailers-only response: the gRPC status in the headers, and no body.
func writeGRPC(w http.ResponseWriter, status int, contentType string, code grpcCode, message string) {
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Grpc-Status", strconv.Itoa(int(code)))
	h.Set("Grpc-Message", encodeGRPCMessage(message))
	h["Cache-Control"] = httpsyntax.NoStore
	h["Content-Length"] = httpsyntax.NoBytes
	w.WriteHeader(status)
}

// encodeGRPCMessage percent-encodes message as the gRPC protocol requires. It truncates the
// result to MaxGRPCMessage bytes, without splitting a character.
func encodeGRPCMessage(message string) string {
	var out []byte
	for _, c := range message {
		before := len(out)
		for _, b := range []byte(string(c)) {
			if b < ' ' || b > '~' || b == '%' {
				out = fmt.Appendf(out, "%%%02X", b)
			} else {
				out = append(out, b)
			}
		}
		if len(out) > MaxGRPCMessage {
			out = out[:before]
			break
		}
	}
	return strings.TrimSpace(string(out))
}

// toCaller returns the writer for a refusal that goes straight to the caller.
// gRPC calls and Connect streams then get status 200, as their protocols require. A gateway
// would take that for an admission.
func toCaller(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
	if r.Method == http.MethodPost && (GRPCTypeOf(r) != "" || isConnectStream(r)) {
		return statusOKWriter{w}
	}
	return w
}

// statusOKWriter replaces every status with 200.
type statusOKWriter struct{ http.ResponseWriter }

func (w statusOKWriter) WriteHeader(int) { w.ResponseWriter.WriteHeader(http.StatusOK) }

package response

import (
	"encoding/binary"
	"encoding/json"
	"net/http"
	"strings"
)

const (
	connectUnaryType  = "application/json"
	connectStreamType = "application/connect+"
	// connectEndOfStream is the flag of a stream's last message.
	connectEndOfStream = 2
)

// connectCodes has the names that the Connect protocol gives to the codes of gRPC.
var connectCodes = map[grpcCode]string{
	grpcInvalidArgument:   "invalid_argument",
	grpcResourceExhausted: "resource_exhausted",
	grpcInternal:          "internal",
	grpcUnavailable:       "unavailable",
	grpcUnauthenticated:   "unauthenticated",
}

// connectTypeOf returns the content type of an error for a call in the Connect protocol, and "" for
// any other request.
func connectTypeOf(r *http.Request) string {
	mediaType := mediaTypeOf(r)
	switch {
	case isConnectStream(r):
		return mediaType
	case r.Header["Connect-Protocol-Version"] != nil, mediaType == "application/proto":
		return connectUnaryType
	case r.Method == http.MethodGet && strings.Contains(r.URL.RawQuery, "connect=v1") && r.URL.Query().Has("encoding"):
		return connectUnaryType
	}
	return ""
}

func isConnectStream(r *http.Request) bool {
	mediaType := mediaTypeOf(r)
	return mediaType == connectStreamType+"proto" || mediaType == connectStreamType+"json"
}

// writeConnect sends an error in the body. Without that, a client takes status 429 for "unavailable".
func writeConnect(w http.ResponseWriter, status int, contentType string, code grpcCode, message string) {
	failure := map[string]string{"code": connectCodes[code], "message": message}
	var body []byte
	if contentType == connectUnaryType {
		body, _ = json.Marshal(failure) // strings cannot fail
	} else {
		end, _ := json.Marshal(map[string]any{"error": failure})
		body = endOfStream(end)
	}
	WriteProblemHead(w, status, contentType, len(body))
	_, _ = w.Write(body) // fails only if the client has gone
}

// endOfStream frames the JSON of a stream's last message. /v1/admit returns a body as text, so the
// message is padded until the bytes of its length are ASCII.
func endOfStream(message []byte) []byte {
	const highBits = 0x80808080
	for uint32(len(message))&highBits != 0 {
		message = append(message, ' ')
	}
	frame := binary.BigEndian.AppendUint32([]byte{connectEndOfStream}, uint32(len(message)))
	return append(frame, message...)
}

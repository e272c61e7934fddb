package membership

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
)

const useGossipPort = ": join through the node's gossip port, by default 7381"

// errSilentPort is how an HTTP or Redis server reacts while the bytes that it has got lack a line break.
var errSilentPort = errors.New("accepts the connection but does not answer: it is stalled, or is another port than the gossip port, such as the HTTP port")

// These errors say which of a node's other ports was taken for its gossip port.
var (
	errHTTPPort  = errors.New("is an HTTP port" + useGossipPort)
	errRedisPort = errors.New("is a Redis port" + useGossipPort)
	errGRPCPort  = errors.New("is a gRPC port" + useGossipPort)
)

// outboundStream explains a first read that times out, or whose answer is in another protocol.
// memberlist would take any such answer for that of a node without a secret.
type outboundStream struct {
	net.Conn
	answered bool
}

func (s *outboundStream) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if s.answered {
		return n, err
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return n, fmt.Errorf("%w: %w", errSilentPort, err)
	}
	s.answered = true
	if err := otherProtocol(p[:n]); err != nil {
		return 0, err
	}
	return n, err
}

// otherProtocol returns an error if answer is how a server of another protocol reacts to gossip.
// No answer of memberlist begins with any of these bytes.
func otherProtocol(answer []byte) error {
	const settingsFrame = 4 // HTTP/2's first frame; its type follows three bytes of length
	switch {
	case bytes.HasPrefix(answer, []byte("HTTP/")):
		return errHTTPPort
	case bytes.HasPrefix(answer, []byte("-")):
		return errRedisPort
	case len(answer) > 3 && answer[0] == 0 && answer[3] == settingsFrame:
		return errGRPCPort
	}
	return nil
}

package membership

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestSeedWithAnotherProtocolIsNamed(t *testing.T) {
	t.Parallel()
	for want, answer := range map[string]string{
		"is an HTTP port": "HTTP/1.1 400 Bad Request\r\n\r\n",
		"is a Redis port": "-ERR unknown command\r\n",
		"is a gRPC port":  "\x00\x00\x00\x04\x00\x00\x00\x00\x00",
	} {
		for secret, key := range map[string][]byte{"with a secret": testKeys[0], "without": nil} {
			t.Run(want+" "+secret, func(t *testing.T) {
				t.Parallel()
				seed := answerWith(t, answer)
				o := loopbackOptions("n1", seed)
				o.GossipKey = key
				m, err := Start(t.Context(), o)
				if err != nil {
					t.Fatal(err)
				}
				defer m.Close()
				testkit.Eventually(t, "the node names the cause", func() bool {
					return strings.Contains(m.seeds.errorSummary(), seed+" "+want+useGossipPort)
				})
			})
		}
	}
}

// answerWith returns the address of a server that has the same answer to everything.
func answerWith(t *testing.T, answer string) string {
	l := testkit.Listen(t)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(conn, answer)
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	}()
	return l.Addr().String()
}

func TestSeedThatAcceptsAndStaysSilentIsNamed(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	defer near.Close()
	defer far.Close()
	if err := near.SetDeadline(time.Now()); err != nil {
		t.Fatal(err)
	}
	_, err := (&outboundStream{Conn: near}).Read(make([]byte, 1))
	if got := explainJoin(errors.New(err.Error())); !strings.Contains(got, "such as the HTTP port") {
		t.Errorf("%v is explained as %q", err, got)
	}
}

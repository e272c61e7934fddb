package compat

import (
	"encoding/hex"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// A node of release 0.6 in the client role, with default settings, has sent these frames to an owner named n1.
const (
	helloOf06    = "012a000000544d524d0b0b317dac558f9a62ba9841b1e04fd0f818036f6c640c76302e352e302b646576656c026e31"
	questionOf06 = "0a1600000036e69bdf547d9b15a9843d0009000000000000000000"
)

// Release 0.6 passes the first handshake, because it announces the same protocol as 0.7.
func TestRelease06IsRefused(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		t.Skip("there is nothing to record")
	}
	d := serve(t, "testdata/serve.yaml", t.TempDir())

	// exchange returns all that the node sends. It fails unless the node closes the connection.
	exchange := func(frames string) string {
		conn := testkit.Value(net.Dial("tcp", d.peer))
		defer conn.Close()
		testkit.Must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		testkit.Value(conn.Write(testkit.Value(hex.DecodeString(frames))))
		reply, err := io.ReadAll(conn)
		testkit.Must(t, err)
		return string(reply)
	}

	const refusal = `"old" (version "v0.5.0+devel") runs release 0.6 or earlier, which cannot join this cluster: stop every such node and then upgrade it`
	exchange(helloOf06 + questionOf06)
	if reply := exchange(helloOf06); !strings.Contains(reply, refusal) {
		t.Errorf("when it dialed again, it got %q, want %q", reply, refusal)
	}
}

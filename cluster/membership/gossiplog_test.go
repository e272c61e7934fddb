package membership

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestGossipLog(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ line, want string }{
		{"[ERR] memberlist: Push/Pull with n2 failed: EOF", `level=WARN msg="Push/Pull with n2 failed: EOF"`},
		{"[WARN] memberlist: Refuting a suspect message (from: n2)", "level=DEBUG"},
		{"[DEBUG] memberlist: Stream connection from=10.0.0.1:1", "level=DEBUG"},
		{"[ERR] memberlist: Failed fallback TCP ping: EOF", "level=DEBUG"},
		{"no prefix at all", `level=WARN msg="no prefix at all"`},
		{`[ERR] memberlist: discarding stream with unacceptable label "x": from=10.0.0.1:1`, "another cluster.label"},
		{"[ERR] memberlist: Decrypt packet failed: no installed keys could decrypt the message from=10.0.0.1:1", "another cluster.secret"},
		{"[ERR] memberlist: Failed push/pull merge: " + refusalPrefix + " 10.0.0.1:1", "level=DEBUG"},
	} {
		var out testkit.Log
		newGossipLogger(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})), nil).Print(tc.line)
		if !strings.Contains(out.String(), tc.want) {
			t.Errorf("%s\nis logged as %s\nwant %q", tc.line, &out, tc.want)
		}
	}
}

func TestAnEmptyStreamIsNotReportedAsAnotherCluster(t *testing.T) {
	t.Parallel()
	self := encodeRecipient(bootName("n1", nil))
	for _, sent := range []string{"", string(self)} {
		near, far := net.Pipe()
		go func() {
			_, _ = io.WriteString(far, sent)
			_ = far.Close()
		}()
		stream := &inboundStream{Conn: near, transport: &recipientTransport{self: self}}
		_, label, err := memberlist.RemoveLabelHeaderFromStream(stream)
		if err == nil {
			t.Fatalf("after %q, memberlist has read the label %q", sent, label)
		}

		var out testkit.Log
		newGossipLogger(slog.New(slog.NewTextHandler(&out, nil)), nil).Print("[ERR] memberlist: ", err)
		if out.String() != "" {
			t.Errorf("after %q, the log has %s", sent, &out)
		}
	}
}

func TestGossipLogIsThrottled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out testkit.Log
		logger := newGossipLogger(slog.New(slog.NewTextHandler(&out, nil)), nil)
		for range 100 {
			logger.Printf("[ERR] memberlist: Decrypt packet failed: no installed keys could decrypt the message from=10.0.0.1:%d", time.Now().Nanosecond())
			logger.Print("[ERR] memberlist: Decrypt packet failed: no installed keys could decrypt the message from=10.0.0.2:1")
			time.Sleep(time.Second)
		}
		if n := len(out.Lines("cluster.secret")); n != 4 {
			t.Errorf("%d lines in 100 s about two hosts, want one a minute for each:\n%s", n, &out)
		}
	})
}

func TestThrottleIsBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		th := newThrottle()
		remembered := 0
		for i := range 10 * maxThrottled {
			if th.allow(string(rune('a' + i))) { // time stands still, so only a new entry is allowed
				remembered++
			}
		}
		if remembered > maxThrottled {
			t.Errorf("remembers %d keys", remembered)
		}
	})
}

package httploop

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const (
	check   = `{"policy":"default","key":"k"}`
	chunked = "POST /v1/check HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n"
	chunks  = "a\r\n{\"policy\":\r\n14;x=y\r\n\"default\",\"key\":\"k\"}\r\n0\r\n"
)

// with returns a GET request with further header lines.
func with(headers ...string) string {
	return strings.TrimSuffix(get, "\r\n") + strings.Join(headers, "\r\n") + "\r\n\r\n"
}

// line returns a request with that request line.
func line(text string) string { return text + "\r\nHost: h\r\n\r\n" }

// conversations are each followed by one ordinary request, which shows whether the connection
// is still open and back on the fast path. paths is how echo is called for all of that.
var conversations = []struct{ name, sent, paths string }{
	{"check", post("/v1/check", check, "Content-Type: application/json", "User-Agent: test"), "FF"},
	{"denied check", post("/v1/check", `{"policy":"default","key":"denied"}`), "FF"},
	{"invalid check", post("/v1/check", `{"policy":`), "FF"},
	{"empty body", post("/v1/check", ""), "FF"},
	{"batch", post("/v1/check/batch", `{"checks":[`+strings.Repeat(check+",", 200)+check+`]}`), "FF"},
	{"binary batch", post("/v1/check/batch", "\x00\r\n\r\n\xff", "Content-Type: application/octet-stream"), "FF"},
	{"largest body", post("/v1/check?unread", strings.Repeat(" ", maxBody)), "FF"},
	{"large body", post("/v1/check?empty", strings.Repeat(" ", maxBody+1)), "SF"},
	{"large unread body", post("/v1/check?unread", strings.Repeat(" ", maxBody+1)), "S"},
	{"gateway", "GET /gateway/a?b=c HTTP/1.1\r\nHost: h:80\r\nx-forwarded-for: 192.0.2.1\r\nCookie: a=b;c\r\n\r\n", "FF"},
	{"gateway with a timeout", line("GET /gateway/timeout=1s?deny_status=403 HTTP/1.1"), "FF"},
	{"gateway with a body", post("/gateway", "text"), "FF"},
	{"cold route", line("GET /livez HTTP/1.1") + post("/v1/peek", check), "SSF"},
	{"pipeline", strings.Repeat(post("/v1/check", check)+line("GET /livez HTTP/1.1")+get, 3), "FSFFSFFSFF"},
	{"long pipeline", strings.Repeat(get, 300), strings.Repeat("F", 301)},
	{"line break after a body", post("/v1/check", check) + "\r\n" + post("/livez", "x") + "\r\n\n", "FSF"},
	{"line break before a request", "\r\n" + get, ""},

	{"chunked", chunked + chunks + "\r\n" + chunked + "0\r\n\r\n", "FFF"},
	{"chunked, cold", strings.Replace(chunked, "/v1/check", "/gateway", 1) + chunks + "\r\n", "SF"},
	{"large chunks", strings.Replace(chunked, "check", "check?empty", 1) + strings.Repeat("1000\r\n"+strings.Repeat(" ", 0x1000)+"\r\n", 70) + "0\r\n\r\n", "SF"},
	{"declared trailer", with("Transfer-Encoding: Chunked", "Trailer: X-Sum") + "0\r\n\r\n", "SF"},
	{"chunked twice", with("Transfer-Encoding: chunked", "Transfer-Encoding: chunked") + "0\r\n\r\n", ""},
	{"trailer", chunked + chunks + "X-Sum: 1\r\n\r\n", "SF"},
	{"invalid chunk", chunked + "zz\r\n", "S"},
	{"other coding", with("Transfer-Encoding: gzip"), ""},
	{"identity coding", with("Transfer-Encoding: identity"), ""},
	{"expect", post("/v1/check", check, "Expect: 100-continue"), "SF"},
	{"expect, unread", post("/v1/check?unread", check, "Expect: 100-continue"), "S"},
	{"other expectation", with("Expect: more"), ""},
	{"upgrade", with("Connection: Upgrade", "Upgrade: websocket"), "SF"},
	{"equal lengths", post("/v1/check", "ab", "Content-Length: 2"), "SF"},
	{"different lengths", post("/v1/check", "ab", "Content-Length: 1"), ""},
	{"list of lengths", with("Content-Length: 0, 0"), ""},
	{"signed length", with("Content-Length: +0"), ""},
	{"empty length", with("Content-Length:"), ""},
	{"padded length", with("Content-Length: 00 "), "FF"},
	{"huge length", with("Content-Length: 99999999999999999999"), ""},

	{"repeated headers", with("X-A: 1", "X-B: 2", "x-a: 3", "X-C: 4", "X-A: 5", "Cookie: a=1", "Cookie: b=2", "User-Agent: a", "User-Agent: b"), "FF"},
	{"two types", with("Content-Type: a/b", "Content-Type: c/d"), "SF"},
	{"odd values", with("X-A:", "X-B: \t a\tb \t", "X_c.d: \xff\xfe"), "FF"},
	{"control character", with("X-A: a\x00b"), ""},
	{"lone CR", with("X-A: a\rb"), ""},
	{"space in a name", with("X A: 1"), ""},
	{"space after a name", with("Content-Length : 0"), ""},
	{"no colon", with("X-A"), ""},
	{"folded line", with("X-A: 1", " 2"), "SF"},
	{"bare LF", "GET /v1/check HTTP/1.1\nHost: h\n\n", "SF"},
	{"one bare LF", with("X-A: 1\nX-B: 2"), "SF"},
	{"pragma", with("Pragma: no-cache") + with("Pragma: no-cache", "Cache-Control: max-age=0"), "SFF"},
	{"two hosts", with("Host: i"), ""},
	{"no host", "GET /v1/check HTTP/1.1\r\n\r\n", ""},
	{"empty host", "GET /v1/check HTTP/1.1\r\nHost:\r\n\r\n", "SF"},
	{"invalid host", "GET /v1/check HTTP/1.1\r\nHost: a/b\r\n\r\n", ""},
	{"long head", with("X-A: " + strings.Repeat("a", 10<<10)), "FF"},
	{"longer head", with("X-A: " + strings.Repeat("a", 30<<10)), "SF"},
	{"too long a head", with("X-A: " + strings.Repeat("a", 50<<10)), ""},
	{"many headers", with(slices.Repeat([]string{"X-A: 1"}, maxHeaders)...), "SF"},
	{"more headers than net/http's default", with(slices.Repeat([]string{"X-A: 1"}, http.DefaultMaxHeaderValueCount)...), "SF"},

	{"close", with("Connection: Close"), "F"},
	{"keep-alive", with("Connection: keep-alive"), "FF"},
	{"connection list", with("Connection: keep-alive, close"), "S"},
	{"HTTP/1.0", line("GET /gateway HTTP/1.0"), "F"},
	{"HTTP/1.0 without a host", "GET /gateway HTTP/1.0\r\nConnection: close\r\n\r\n", "F"},
	{"HTTP/1.0 keep-alive", "GET /gateway HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n", "FF"},
	{"HTTP/1.0 of unknown length", "GET /gateway?flush HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", "F"},
	{"HTTP/1.2", line("GET /gateway HTTP/1.2"), "SF"},
	{"HTTP/2 preface", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "S"},
	{"not HTTP", "hello\r\n", ""},

	{"HEAD", line("HEAD /gateway HTTP/1.1") + line("HEAD /gateway?empty HTTP/1.1") + line("HEAD /v1/check HTTP/1.1"), "FFFF"},
	{"odd methods", line("get /gateway HTTP/1.1") + line("PURGE /gateway HTTP/1.1"), "FFF"},
	{"CONNECT, which ends the connection", line("CONNECT /gateway HTTP/1.1"), "S"},
	{"OPTIONS *", line("OPTIONS * HTTP/1.1"), "F"},
	{"absolute target", line("GET http://other/gateway HTTP/1.1"), "SF"},
	{"dot segments", line("GET /gateway/../a//b/. HTTP/1.1") + line("GET /v1/check/ HTTP/1.1"), "FFF"},
	{"escapes", line("GET /gateway/a%2Fb%20c;d#e?f=%zz#g HTTP/1.1") + line("GET /v1/%63heck HTTP/1.1") + line("GET /gateway/\xc3\xa9 HTTP/1.1"), "FFFF"},
	{"invalid escape", line("GET /gateway/%zz HTTP/1.1"), ""},
	{"question marks", line("GET /gateway? HTTP/1.1") + line("GET /gateway?? HTTP/1.1") + line("GET ?a HTTP/1.1"), "FF"},
	{"double slash", line("GET //gateway HTTP/1.1"), "SF"},
	{"two spaces", line("GET  /gateway HTTP/1.1"), ""},

	{"statuses", line("GET /gateway?status=204 HTTP/1.1") + line("GET /gateway?status=304&length HTTP/1.1") + line("GET /gateway?status=599 HTTP/1.1"), "FFFF"},
	{"response headers", line("GET /gateway?value=+a%0D%0AX:+b+&value=c HTTP/1.1"), "FF"},
	{"declared length", line("GET /gateway?length=four HTTP/1.1"), "FF"},
	{"short response", line("GET /gateway?length=two HTTP/1.1"), "F"},
	{"long response", line("GET /gateway?length=eleven HTTP/1.1"), "F"},
	{"flush", line("GET /gateway?flush&empty HTTP/1.1"), "FF"},
	{"handler closes", line("GET /gateway?close HTTP/1.1"), "F"},
	{"panic", get + line("GET /gateway?panic&status=200 HTTP/1.1"), "FF"},
}

// stubNode gives the same decision each time.
type stubNode struct{ httpapi.Node }

func (stubNode) Policies() *policy.Set { return new(policy.Set) }

func (stubNode) Check(_ context.Context, r policy.Request) (policy.Decision, error) {
	d := policy.Decision{Policy: r.Policy}
	d.Allowed = r.Key != "denied"
	return d, nil
}

func (n stubNode) CheckAll(ctx context.Context, rs []policy.Request) []policy.Outcome {
	outcomes := make([]policy.Outcome, len(rs))
	for i, r := range rs {
		outcomes[i].Decision, outcomes[i].Err = n.Check(ctx, r)
	}
	return outcomes
}

// compare sends pieces to a Server and to net/http, and requires the same bytes from both. It
// returns the paths that the requests took.
func compare(t *testing.T, h http.Handler, pieces []string) (paths string) {
	t.Helper()
	var got, want string
	synctest.Test(t, func(t *testing.T) { want, _ = startReference(t, h).converse(pieces, false) })
	synctest.Test(t, func(t *testing.T) {
		s := start(t, h)
		got, _ = s.converse(pieces, false)
		paths = s.paths
	})
	sent := strings.ToLower(strings.Join(pieces, ""))
	if before, refused := strings.CutSuffix(got, twoLengths); refused && mayHaveTwoLengths(sent) && strings.HasPrefix(want, before) {
		return paths
	}
	if before, refused := strings.CutSuffix(got, oldChunked); refused && strings.Contains(sent, "transfer-encoding:") && strings.HasPrefix(want, before) {
		return paths
	}
	if got, want := unchunk(got), unchunk(want); got != want {
		t.Errorf("sent %.2000q\n got %.2000q\nwant %.2000q", pieces, got, want)
	}
	return paths
}

func mayHaveTwoLengths(sent string) bool {
	return strings.Contains(sent, "content-length:") && strings.Contains(sent, "transfer-encoding:")
}

// unchunk decodes chunked bodies, because the sizes of chunks mean nothing.
func unchunk(answers string) string {
	const marker = "Transfer-Encoding: chunked\r\n\r\n"
	before, after, found := strings.Cut(answers, marker)
	if !found {
		return answers
	}
	rest := bufio.NewReader(strings.NewReader(after))
	body, _ := io.ReadAll(httputil.NewChunkedReader(rest))
	later, _ := io.ReadAll(rest)
	return before + marker + string(body) + unchunk(string(later))
}

// split cuts text into pieces of size bytes.
func split(text string, size int) (pieces []string) {
	for piece := range slices.Chunk([]byte(text), size) {
		pieces = append(pieces, string(piece))
	}
	return pieces
}

func TestSameAnswersAsNetHTTP(t *testing.T) {
	t.Parallel()
	api := httpapi.New(httpapi.Options{Node: stubNode{}}).Handler()
	for _, c := range conversations {
		t.Run(c.name, func(t *testing.T) {
			for _, pieces := range [][]string{{c.sent + get}, {c.sent, get}} {
				if paths := compare(t, http.HandlerFunc(echo), pieces); paths != c.paths {
					t.Errorf("paths %q, want %q", paths, c.paths)
				}
			}
			drops := split(c.sent+get, 1+len(c.sent)/200)
			if paths := compare(t, http.HandlerFunc(echo), drops); paths != c.paths && c.name != "gateway with a body" {
				t.Errorf("with split writes: paths %q, want %q", paths, c.paths)
			}
			compare(t, api, []string{c.sent + get})
		})
	}
}

func TestSameAnswersToTruncatedRequests(t *testing.T) {
	t.Parallel()
	for _, sent := range []string{get + post("/v1/check", "ab"), chunked + chunks + "\r\n"} {
		for n := range sent {
			compare(t, http.HandlerFunc(echo), []string{sent[:n]})
		}
	}
}

func TestSameTimeoutsAsNetHTTP(t *testing.T) {
	t.Parallel()
	for _, sent := range []string{
		"", "G", get[:25], get, get + "\r\n", get + get[:25], line("GET /livez HTTP/1.1"), line("GET /livez HTTP/1.1") + get,
		strings.TrimSuffix(post("/v1/check", "ab"), "b"), get + strings.TrimSuffix(post("/gateway", "ab"), "b"), chunked,
	} {
		var got, want string
		var gotClosed, wantClosed time.Duration
		synctest.Test(t, func(t *testing.T) {
			want, wantClosed = startReference(t, http.HandlerFunc(echo)).converse([]string{sent}, true)
		})
		synctest.Test(t, func(t *testing.T) { got, gotClosed = start(t, http.HandlerFunc(echo)).converse([]string{sent}, true) })
		if got != want || gotClosed != wantClosed {
			t.Errorf("sent %q\n got %q, closed after %v\nwant %q, closed after %v", sent, got, gotClosed, want, wantClosed)
		}
	}
}

func TestLengthWithTransferEncodingIsRefused(t *testing.T) {
	t.Parallel()
	for _, sent := range []string{
		post("/v1/check", "0\r\n\r\n", "Transfer-Encoding: chunked"),
		post("/livez", "0\r\n\r\n", "transfer-encoding:\r\n chunked"),
		"POST /v1/check HTTP/1.1\nHost: h\ncontent-length: 5\nTransfer-Encoding: chunked\n\n0\r\n\r\n",
		"POST /v1/check HTTP/1.0\r\nConnection: keep-alive\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
	} {
		for before, paths := range map[string]string{"": "", get: "F", chunked + chunks + "X-Sum: 1\r\n\r\n": "S"} {
			synctest.Test(t, func(t *testing.T) {
				s := start(t, http.HandlerFunc(echo))
				if got, _ := s.converse([]string{before + sent + get}, true); !strings.HasSuffix(got, twoLengths) || s.paths != paths {
					t.Errorf("sent %q: got %q on paths %q", before+sent, got, s.paths)
				}
			})
		}
	}
}

func TestTransferEncodingInHTTP10ClosesTheConnection(t *testing.T) {
	t.Parallel()
	for _, target := range []string{"POST /v1/check", "GET /gateway", "GET /livez"} {
		for _, coding := range []string{"chunked", "identity", ""} {
			sent := target + " HTTP/1.0\r\nConnection: keep-alive\r\ntransfer-encoding: " + coding + "\r\n\r\n" + get
			synctest.Test(t, func(t *testing.T) {
				s := start(t, http.HandlerFunc(echo))
				if got, closed := s.converse([]string{sent}, true); !strings.HasPrefix(got, "HTTP/1.1 400") || closed != 0 || s.paths != "" {
					t.Errorf("sent %q: got %q on paths %q, closed after %v", sent, got, s.paths, closed)
				}
			})
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				server := httpapi.NewServer(http.HandlerFunc(echo), slog.New(slog.DiscardHandler))
				go server.Serve(s.listener)
				defer server.Close()
				if got, closed := s.converse([]string{sent}, true); strings.Count(got, " 200 OK") != 1 || closed != 0 {
					t.Errorf("sent %q to httpapi.NewServer: got %q, closed after %v", sent, got, closed)
				}
			})
		}
	}
}

// fragments are what mutate inserts.
var fragments = []string{
	"\r\n", "\n", "\r", " ", "\t", ":", ",", "%", "?", "#", "/", "0", "9", "\x00", "\x7f", "\xff", "\r\n ", "HTTP/1.0",
	"Content-Length: 3\r\n", "Transfer-Encoding: chunked\r\n", "Connection: close\r\n", "Connection: keep-alive\r\n",
	"Host: i\r\n", "Expect: 100-continue\r\n", "Trailer: X-Sum\r\n",
}

func mutate(random *rand.Rand, text string) string {
	at := random.IntN(len(text) + 1)
	before := text[:at]
	after := text[at:]
	fragment := fragments[random.IntN(len(fragments))]
	switch random.IntN(4) {
	case 0:
		return before + after[min(len(after), 1+random.IntN(3)):]
	case 1:
		return before + string([]byte{byte(random.IntN(256))}) + after[min(len(after), 1):]
	case 2:
		return before + strings.Replace(after, "\n", "\n"+fragment, 1)
	}
	return before + fragment + after
}

func shortConversations() (short []string) {
	for _, c := range conversations {
		if len(c.sent) < 500 {
			short = append(short, c.sent)
		}
	}
	return short
}

func TestSameAnswersToMutatedRequests(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(22, 1))
	seeds := shortConversations()
	rounds := testkit.Pick(t, 200, 1500)
	fast := 0
	for range rounds {
		sent := seeds[random.IntN(len(seeds))] + seeds[random.IntN(len(seeds))]
		for range 1 + random.IntN(3) {
			sent = mutate(random, sent)
		}
		if strings.Contains(compare(t, http.HandlerFunc(echo), split(sent+get, 1+random.IntN(300))), "F") {
			fast++
		}
	}
	if fast < rounds/5 {
		t.Errorf("only %d of %d conversations reached the fast path", fast, rounds)
	}
}

func FuzzSameAnswersAsNetHTTP(f *testing.F) {
	for _, sent := range shortConversations() {
		f.Add(sent+get, uint8(255))
	}
	f.Fuzz(func(t *testing.T, sent string, size uint8) {
		compare(t, http.HandlerFunc(echo), split(sent[:min(len(sent), 8<<10)], 1+int(size)))
	})
}

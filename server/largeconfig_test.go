package server

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// startWithOverrides starts a server whose quota has n overrides of each kind in its file, and n/10 for networks at run time.
func startWithOverrides(t *testing.T, n int) *Server {
	t.Helper()
	var file strings.Builder
	file.WriteString("policies:\n- name: api\n  limits: [{name: day, algorithm: quota, rate: 1000/day}]\n  overrides:\n")
	for i := range n {
		fmt.Fprintf(&file, "  - {key: k%d, limits: [{name: day, rate: %[1]d/day}]}\n", i+1)
		fmt.Fprintf(&file, "  - {key_prefix: p%d-, limits: [{name: day, rate: 5/day}]}\n", i)
		fmt.Fprintf(&file, "  - {cidr: 10.%d.%d.0/24, limits: [{name: day, rate: 7/day}]}\n", i/256, i%256)
	}
	o := testOptions(t, file.String())
	o.Settings["node.data_dir"] = t.TempDir()
	s := startWith(t, o)
	limits := []limiter.Limit{{Name: "day", Algorithm: limiter.FixedWindow, Count: 9, Period: time.Hour}}
	for i := range n / 10 {
		network := netip.PrefixFrom(netip.AddrFrom4([4]byte{172, 16, byte(i), 0}), 24)
		testkit.Value(s.Node().SetTargetOverride(policy.Target{Policy: "api", Network: network}, policy.Override{Limits: limits}, 0))
	}
	return s
}

// post sends a request to the server's listener, which is open for administration.
func post(t *testing.T, s *Server, path, body string) {
	t.Helper()
	method := http.MethodPost
	if body == "" {
		method = http.MethodGet
	}
	r := httptest.NewRequestWithContext(t.Context(), method, "http://"+s.admin.Addr().String()+path, strings.NewReader(body))
	r.RequestURI = ""
	response := testkit.Value(http.DefaultClient.Do(r))
	defer response.Body.Close()
	if answer := testkit.Value(io.ReadAll(response.Body)); response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s: %s", path, response.Status, answer)
	}
}

func TestReadingOneKeyDoesNotCopyAllOverrides(t *testing.T) { //nolint:paralleltest // counts the allocations of the process
	defer http.DefaultClient.CloseIdleConnections()
	few, many := startWithOverrides(t, 10), startWithOverrides(t, 1000)
	const key = `{"policy":"api","key":"ana"`
	for path, body := range map[string]string{
		"/v1/keys/api/ana":             "",
		"/v1/usage?policy=api&key=ana": "",
		"/v1/peek":                     `{"policy":"api","key":"` + limiter.Subject{Hi: 1, Lo: 2}.String() + `"}`,
		"/v1/why":                      key + "}",
		"/v1/reset":                    key + `,"limit":"day"}`,
		"/v1/adjust":                   key + `,"cost":1}`,
	} {
		// The least of several, because the nodes also allocate in the background.
		allocated := func(s *Server) (least uint64) {
			least = 1 << 62
			for range 4 {
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				post(t, s, path, body)
				runtime.ReadMemStats(&after)
				least = min(least, after.TotalAlloc-before.TotalAlloc)
			}
			return least
		}
		if small, large := allocated(few), allocated(many); large > small+200<<10 {
			t.Errorf("%s allocates %d bytes with few overrides, and %d with many", path, small, large)
		}
	}
}

// heldWriter is a ResponseWriter that notes how much the transfers have while each page is written.
// A CSV file has several pages if the machine is so busy that the time for one ends.
type heldWriter struct {
	*httptest.ResponseRecorder
	server *Server
	held   int64
}

func (w *heldWriter) Write(p []byte) (int, error) {
	startsPage := w.Body.Len() == 0 || w.Header().Get("Content-Disposition") == "attachment; filename=usage-p0.csv"
	if startsPage {
		w.held += w.server.front.budget.Usage()[1].Bytes
	}
	return w.ResponseRecorder.Write(p)
}

func TestListsCountTowardsTheMemoryForClients(t *testing.T) {
	t.Parallel()
	var file strings.Builder
	file.WriteString("policies:\n")
	for i := range 50 {
		fmt.Fprintf(&file, "- {name: p%d, limits: [{algorithm: quota, rate: 1000/day}]}\n", i)
	}
	o := testOptions(t, file.String())
	o.Settings["node.data_dir"] = t.TempDir()
	o.Settings["http.auth_tokens"] = []string{"admin-0123456789abcdef"}
	s := startWith(t, o)
	var checks []policy.Request
	for i := range 50 {
		checks = append(checks, policy.Request{Policy: "p0", Key: fmt.Sprint(i)})
		testkit.Value(s.Node().SetOverride("p1", fmt.Sprint(i), policy.Override{Blocked: true}, 0))
	}
	s.Node().CheckAll(t.Context(), checks)

	for _, path := range []string{"/v1/usage?policy=p0", "/v1/usage?policy=p0&format=csv", "/v1/overrides", "/v1/policies", "/metrics", "/v1/backup"} {
		w := &heldWriter{ResponseRecorder: httptest.NewRecorder(), server: s}
		r := httptest.NewRequest(http.MethodGet, path, nil)
		r.Header.Set("Authorization", "Bearer admin-0123456789abcdef")
		s.Handler().ServeHTTP(w, r)
		left := s.front.budget.Usage()[1].Bytes
		if w.Code != http.StatusOK || w.held < int64(w.Body.Len()) || left != 0 {
			t.Errorf("%s: status %d; %d of %d bytes were counted, and %d are left", path, w.Code, w.held, w.Body.Len(), left)
		}
	}
}

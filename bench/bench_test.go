package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAimsGoByTheMedianOfEachRoundsRatio(t *testing.T) {
	f := figures{ours + rate: {90, 35, 850}, floor + rate: {100, 50, 1000}, oursBatch + rate: {123_456}}
	f.addBenchmarks("goos: linux\nBenchmarkTakeHot/token_bucket \t 400 \t 62.5 ns/op \t 0 B/op\nBenchmarkHarness 400 1.5 ns/op\nPASS\n")
	want := `| take, hot key, ns | 61 | at most 60 | **no** |
| one node: rate / trivial handler's | 0.85 (0.7 to 0.9) | at least 0.8 | yes |
| one node, batches: checks/s | 123,000 | at least 500,000 | **no** |
`
	if _, got, _ := strings.Cut(f.aims(), "---|\n"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestNobodyIsMeasuredWhileItFails(t *testing.T) {
	for answer, counts := range map[string]bool{
		`{"allowed":true,"source":"owner"}`:     true,
		`{"allowed":false,"source":"owner"}`:    false,
		`{"allowed":true,"source":"fail_open"}`: false,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, answer) }))
		ask, leave := single.door(&system{http: []string{server.Listener.Addr().String()}}, 1)
		for range 2 { // over one connection
			if err := ask(0, []int64{1}); (err == nil) != counts {
				t.Errorf("%s: %v", answer, err)
			}
		}
		leave()
		server.Close()
	}
	const admitted, denied, failed = "\x0a\x02\x10\x05", "\x0a\x02\x08\x01", "\x0a\x03\x2a\x01x"
	for answer, want := range map[string]int{admitted + admitted: 2, admitted + denied: 1, failed: 0, admitted[:3]: 0} {
		if got := admissions([]byte(answer)); got != want {
			t.Errorf("%q has %d admissions, want %d", answer, got, want)
		}
	}
}

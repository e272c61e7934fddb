package clients

import (
	"net"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const languagesNode = "murmurate serve --config examples/languages/murmurate.yaml &"

// TestGuideOtherLanguages tests what the guide says of its applications, but does not show.
func TestGuideOtherLanguages(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	cases := map[string]func(*guideShell){
		"an admitted request has the headers": func(sh *guideShell) {
			sh.run(languagesNode)
			response := sh.run("curl -si 127.0.0.1:8080/search")
			if !strings.Contains(strings.ToLower(response), `ratelimit: "search";r=1;`) {
				sh.t.Errorf("the response is:\n%s", response)
			}
		},
		"a key that is not UTF-8 is limited": func(sh *guideShell) {
			sh.run(languagesNode)
			wantSearches(sh, "k\xff", "200", "200", "429")
			wantSearches(sh, "k\xfe", "200")
		},
		"a refused call fails the request": func(sh *guideShell) {
			config := harness.TempFile(sh.t, "http: {check_tokens: [a-token-that-the-example-lacks]}")
			sh.run("murmurate serve --config " + config + " &")
			wantSearches(sh, "k", "500")
		},
		"requests pass while no node runs": func(sh *guideShell) {
			wantSearches(sh, "k", "200", "200", "200")
			awaitOutput(sh.t, "...Murmurate did not answer...", sh.output.String)
		},
		"a request passes while the node hangs": func(sh *guideShell) {
			hung := testkit.Value(net.Listen("tcp", sh.local("127.0.0.1:7380")))
			defer hung.Close()
			wantSearches(sh, "k", "200")
			awaitOutput(sh.t, "...Murmurate did not answer...", sh.output.String)
		},
	}
	for _, block := range guideBlocks(t, "other-languages") {
		if block[1] != "sh" {
			continue
		}
		application := strings.TrimSpace(block[2])
		for name, test := range cases {
			t.Run(strings.Fields(application)[0]+"/"+name, func(t *testing.T) {
				harness.Find(t, "curl")
				sh := newGuideShell(t)
				sh.run(application)
				test(sh)
			})
		}
	}
}

// wantSearches sends one search for each status, and requires that status.
func wantSearches(sh *guideShell, apiKey string, statuses ...string) {
	sh.t.Helper()
	for i, want := range statuses {
		got := sh.run("curl -s -o /dev/null -w '%{http_code}' -H 'X-Api-Key: " + apiKey + "' 127.0.0.1:8080/search")
		if got != want {
			sh.t.Errorf("search %d with the key %q: got %s, want %s", i+1, apiKey, got, want)
		}
	}
}

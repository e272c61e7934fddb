package e2e

import (
	"go/format"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// httprateLines is the length of the README's program with httprate.LimitByIP(5, time.Minute).
const httprateLines = 15

// readmeGo returns the README's Go program, and the statements that make it a cluster.
func readmeGo(t *testing.T) (source, clusterStep string) {
	t.Helper()
	_, section, _ := strings.Cut(string(testkit.Value(os.ReadFile("../README.md"))), "\n## Limit a route\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(blocks) != 2 {
		t.Fatalf("the section has %d Go blocks, want 2", len(blocks))
	}
	return blocks[0][1], blocks[1][1]
}

// buildGoSnippet replaces each key of edits in source, and builds the program. It takes its HTTP
// address from the variable LISTEN.
func buildGoSnippet(t *testing.T, source string, edits map[string]string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	edits[`":8080"`] = `os.Getenv("LISTEN")`
	edits[`"net/http"`] = `"net/http"; "os"`
	for before, after := range edits {
		if strings.Count(source, before) != 1 {
			t.Fatalf("want %s once in:\n%s", before, source)
		}
		source = strings.Replace(source, before, after, 1)
	}
	binary := filepath.Join(t.TempDir(), "app")
	testkit.Must(t, os.WriteFile(binary+".go", []byte(source), 0o600))
	out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", binary, binary+".go").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return binary
}

// goSnippet is a running program of buildGoSnippet.
type goSnippet struct {
	cmd *exec.Cmd
	url string
	log testkit.Log
}

func startGoSnippet(t *testing.T, binary string, env ...string) *goSnippet {
	t.Helper()
	listen := testkit.FreeAddr(t)
	s := &goSnippet{cmd: exec.CommandContext(t.Context(), binary), url: "http://" + listen}
	s.cmd.Env = append([]string{"LISTEN=" + listen}, env...)
	s.cmd.Stderr = &s.log
	testkit.Must(t, s.cmd.Start())
	t.Cleanup(func() {
		_ = s.cmd.Wait()
		t.Logf("%s logged:\n%s", listen, &s.log)
	})
	testkit.Eventually(t, "the program serves", func() bool { return s.post("/") == http.StatusNotFound })
	return s
}

// post returns the status of a request, or 0 if it fails.
func (s *goSnippet) post(path string) int {
	response, err := http.Post(s.url+path, "", nil)
	if err != nil {
		return 0
	}
	_ = response.Body.Close()
	return response.StatusCode
}

func (s *goSnippet) wantLogins(t *testing.T, statuses ...int) {
	t.Helper()
	for i, want := range statuses {
		if got := s.post("/login"); got != want {
			t.Errorf("login %d: got %d, want %d", i+1, got, want)
		}
	}
}

func (s *goSnippet) awaitLog(t *testing.T, text string) {
	t.Helper()
	testkit.Eventually(t, "the log says "+text, func() bool { return s.log.Contains(text) })
}

func TestReadmeGoProgramIsShort(t *testing.T) {
	t.Parallel()
	source, _ := readmeGo(t)
	if string(testkit.Value(format.Source([]byte(source)))) != source {
		t.Error("gofmt would change the program")
	}
	if lines := strings.Count(source, "\n"); lines > httprateLines {
		t.Errorf("the program has %d lines, and httprate's has %d", lines, httprateLines)
	}
}

func TestReadmeGoProgramLimitsLogins(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	source, _ := readmeGo(t)
	binary := buildGoSnippet(t, source, map[string]string{})
	app := startGoSnippet(t, binary)
	app.wantLogins(t, 200, 200, 200, 200, 200, 429)
	if app.log.String() != "" {
		t.Error("the program logs without a reason")
	}
	for _, variable := range []string{"MURMURATE_CLUSTER_JOIN", "MURMURATE_SERVER"} {
		startGoSnippet(t, binary, variable+"="+testkit.FreeAddr(t)).awaitLog(t, "ignores "+variable)
	}
}

func TestReadmeGoInstancesShareALimit(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	source, clusterStep := readmeGo(t)
	beginning, _, _ := strings.Cut(source, "http.Handle(")
	binary := buildGoSnippet(t, beginning+clusterStep+"}\n", map[string]string{
		`"log"`: `"context"; "log"`,
		// The instances share a host, so each needs ports of its own.
		`[]string{"api-peers"}`: `[]string{os.Getenv("JOIN")}, Gossip: os.Getenv("GOSSIP"), Peer: "127.0.0.1:0"`,
	})
	seed := testkit.FreeAddr(t)
	startInstance := func(gossip, secret string) *goSnippet {
		return startGoSnippet(t, binary, "JOIN="+seed, "GOSSIP="+gossip, "CLUSTER_SECRET="+strings.Repeat(secret, 8))
	}
	first := startInstance(seed, "correct-")
	second := startInstance("127.0.0.1:0", "correct-")
	first.wantLogins(t, 200, 200, 200)
	second.wantLogins(t, 200, 200, 429)
	first.wantLogins(t, 429)
	if second.log.Contains("counts alone") {
		t.Error("the second instance warns although it has joined")
	}

	startInstance("127.0.0.1:0", "mistyped").awaitLog(t, "counts alone")

	testkit.Must(t, first.cmd.Process.Signal(syscall.SIGTERM))
	testkit.Must(t, first.cmd.Wait())
	second.wantLogins(t, 429)
}

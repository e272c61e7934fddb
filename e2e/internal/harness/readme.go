package harness

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// ReadmeGo returns the README's Go program, and the statements that make it a cluster.
func ReadmeGo(t *testing.T) (source, clusterStep string) {
	t.Helper()
	_, section, _ := strings.Cut(string(testkit.Value(os.ReadFile("../../README.md"))), "\n## Limit a route\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(blocks) != 2 {
		t.Fatalf("the section has %d Go blocks, want 2", len(blocks))
	}
	return blocks[0][1], blocks[1][1]
}

// BuildGoSnippet replaces each key of edits in source, and builds the program. It takes its HTTP
// address from the variable LISTEN.
func BuildGoSnippet(t *testing.T, source string, edits map[string]string) string {
	t.Helper()
	StartsProcesses(t)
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

// GoSnippet is a running program of BuildGoSnippet.
type GoSnippet struct {
	Cmd *exec.Cmd
	URL string
	Log testkit.Log
}

// StartGoSnippet runs a program of BuildGoSnippet until the test ends, and waits until it serves.
func StartGoSnippet(t *testing.T, binary string, env ...string) *GoSnippet {
	t.Helper()
	listen := testkit.FreeAddr(t)
	s := &GoSnippet{Cmd: exec.CommandContext(t.Context(), binary), URL: "http://" + listen}
	s.Cmd.Env = append([]string{"LISTEN=" + listen}, env...)
	s.Cmd.Stderr = &s.Log
	testkit.Must(t, s.Cmd.Start())
	t.Cleanup(func() {
		_ = s.Cmd.Wait()
		t.Logf("%s logged:\n%s", listen, &s.Log)
	})
	testkit.Eventually(t, "the program serves", func() bool { return s.post("/") == http.StatusNotFound })
	return s
}

// post returns the status of a request, or 0 if it fails.
func (s *GoSnippet) post(path string) int {
	response, err := http.Post(s.URL+path, "", nil)
	if err != nil {
		return 0
	}
	_ = response.Body.Close()
	return response.StatusCode
}

// WantLogins logs in once for each status, and requires that status.
func (s *GoSnippet) WantLogins(t *testing.T, statuses ...int) {
	t.Helper()
	for i, want := range statuses {
		if got := s.post("/login"); got != want {
			t.Errorf("login %d: got %d, want %d", i+1, got, want)
		}
	}
}

// AwaitLog waits until the program's log contains text.
func (s *GoSnippet) AwaitLog(t *testing.T, text string) {
	t.Helper()
	testkit.Eventually(t, "the log says "+text, func() bool { return s.Log.Contains(text) })
}

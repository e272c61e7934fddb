package core

import (
	"go/format"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// httprateLines is the length of the README's program with httprate.LimitByIP(5, time.Minute).
const httprateLines = 15

func TestReadmeGoProgramIsShort(t *testing.T) {
	t.Parallel()
	source, _ := harness.ReadmeGo(t)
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
	source, _ := harness.ReadmeGo(t)
	binary := harness.BuildGoSnippet(t, source, map[string]string{})
	app := harness.StartGoSnippet(t, binary)
	app.WantLogins(t, 200, 200, 200, 200, 200, 429)
	if app.Log.String() != "" {
		t.Error("the program logs without a reason")
	}
	for _, variable := range []string{"MURMURATE_CLUSTER_JOIN", "MURMURATE_SERVER"} {
		harness.StartGoSnippet(t, binary, variable+"="+testkit.FreeAddr(t)).AwaitLog(t, "ignore "+variable)
	}
}

func TestReadmeGoInstancesShareALimit(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	source, clusterStep := harness.ReadmeGo(t)
	beginning, _, _ := strings.Cut(source, "http.Handle(")
	binary := harness.BuildGoSnippet(t, beginning+clusterStep+"}\n", map[string]string{
		`"log"`: `"context"; "log"`,
		// The instances share a host, so each needs ports of its own.
		`[]string{"api-peers"}`: `[]string{os.Getenv("JOIN")}, Gossip: os.Getenv("GOSSIP"), Peer: "127.0.0.1:0"`,
	})
	application := regexp.MustCompile(`MURMURATE_APPLICATION=\w+`).FindString(harness.ReadFile(t, "../../README.md"))
	seed := testkit.FreeAddr(t)
	startInstance := func(gossip, secret string) *harness.GoSnippet {
		return harness.StartGoSnippet(t, binary, application, "JOIN="+seed, "GOSSIP="+gossip, "CLUSTER_SECRET="+strings.Repeat(secret, 8))
	}
	first := startInstance(seed, "correct-")
	second := startInstance("127.0.0.1:0", "correct-")
	first.WantLogins(t, 200, 200, 200)
	second.WantLogins(t, 200, 200, 429)
	first.WantLogins(t, 429)
	if second.Log.Contains("WARN murmurate:") {
		t.Error("the limit of the second instance warns although it has joined")
	}

	startInstance("127.0.0.1:0", "mistyped").AwaitLog(t, "counts alone")

	testkit.Must(t, first.Cmd.Process.Signal(syscall.SIGTERM))
	testkit.Must(t, first.Cmd.Wait())
	second.WantLogins(t, 429)
}

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit"
)

// TestMain makes the test binary stand in for the program in scripts, where
// it runs as a process of its own.
func TestMain(m *testing.M) {
	testscript.Main(leakChecked{m}, map[string]func(){"murmurate": main})
}

// leakChecked fails a run of tests that leaves goroutines behind.
type leakChecked struct{ *testing.M }

func (l leakChecked) Run() int {
	testkit.RaiseParallelism()
	testkit.TuneForClusters() // a busy disk can take longer for a sync than a check may wait
	return testkit.RunChecked(l.M)
}

// scriptsEnd bounds the scripts together: a node that should have ended and
// runs on would otherwise hold them up.
const scriptsEnd = 2 * time.Minute

// slowScripts take seconds each, and are left to the full run.
var slowScripts = []string{"alone", "bench", "cluster", "demo", "reload", "targets", "tokens"}

// TestScripts runs testdata/*.txtar. Besides testscript's own commands they
// have exits, capture, post, overspend, and those of node_test.go.
func TestScripts(t *testing.T) {
	t.Parallel()
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata",
		Deadline:            time.Now().Add(scriptsEnd),
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		UpdateScripts:       os.Getenv("UPDATE_SCRIPTS") != "",
		Setup: func(env *testscript.Env) error {
			if t := env.T().(testing.TB); slices.Contains(slowScripts, path.Base(t.Name())) {
				testkit.FullOnly(t)
			}
			env.Values[processesKey{}] = processes{}
			env.Values[testKey{}] = env.T()
			env.Setenv("XDG_STATE_HOME", filepath.Join(env.WorkDir, ".state"))
			env.Setenv("GORACE", "atexit_sleep_ms=0") // under the race detector, every command would sleep for a second
			return nil
		},
		Condition: func(name string) (bool, error) {
			if name != "race" {
				return false, fmt.Errorf("unknown condition %q", name)
			}
			return race.Enabled, nil
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){
			"exits": exits, "node": node, "signal": signalNode, "logged": logged, "ended": ended,
			"again": again, "begin": begin, "finish": finish, "post": post, "overspend": overspend, "capture": capture,
		},
	})
}

// capture sets a variable to the first group of a pattern in the last standard output:
//
//	capture NAME PATTERN
func capture(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: capture NAME PATTERN")
	}
	found := regexp.MustCompile(args[1]).FindStringSubmatch(ts.ReadFile("stdout"))
	if len(found) < 2 {
		ts.Fatalf("no match for %s", args[1])
	}
	ts.Setenv(args[0], found[1])
}

// post sends JSON to a node, which must answer 200:
//
//	post URL BODY
func post(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: post URL BODY")
	}
	postJSON(ts, args[0], args[1], new(any))
}

// overspend makes a check for the key k, and settles it at a higher cost:
//
//	overspend NODE POLICY COST
func overspend(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: overspend NODE POLICY COST")
	}
	var check struct{ Receipt string }
	postJSON(ts, args[0]+"/v1/check", fmt.Sprintf(`{"policy":%q,"key":"k","receipt":true}`, args[1]), &check)
	postJSON(ts, args[0]+"/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":%s}`, check.Receipt, args[2]), new(any))
}

func postJSON(ts *testscript.TestScript, url, body string, result any) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Post(url, "application/json", strings.NewReader(body))
	ts.Check(err)
	defer response.Body.Close()
	ts.Check(json.NewDecoder(response.Body).Decode(&result))
	if response.StatusCode != http.StatusOK {
		ts.Fatalf("status %d: %+v", response.StatusCode, result)
	}
}

// exits runs a command that must end with a given exit code:
//
//	exits 2 murmurate check
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE COMMAND [ARG...]")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	code := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		exit, ok := errors.AsType[*exec.ExitError](err)
		if !ok {
			ts.Fatalf("%v", err)
		}
		code = exit.ExitCode()
	}
	if code != want {
		ts.Fatalf("exit code %d, want %d\nstdout: %s\nstderr: %s", code, want, ts.ReadFile("stdout"), ts.ReadFile("stderr"))
	}
}

package lanes

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	runner   = "e2e/long/run"
	jobTable = "e2e/long/jobs"
)

var (
	jobFunction = regexp.MustCompile(`(?ms)^job_([\w-]+)\(\) \{\n(.*?)^\}$`)
	jobScript   = regexp.MustCompile(`(?m)^ *source (e2e/long/scripts/[\w-]+).*`)
)

// longJobs returns the text that the runner executes for each job, by the job's name. Each job has a
// text of its own, so that a variable which one job exports does not count for the next.
func longJobs() map[string]string {
	include := func(line string) string { return read(jobScript.FindStringSubmatch(line)[1]) }
	jobs := map[string]string{}
	for _, function := range jobFunction.FindAllStringSubmatch(read(jobTable), -1) {
		name, body := function[1], function[2]
		jobs[name] = read(runner) + jobScript.ReplaceAllStringFunc(body, include)
	}
	return jobs
}

// callRunner returns the runner's output and exit status. A stand-in for go prints FULL_TESTS and
// its own arguments, and then fails with status 3.
func callRunner(t *testing.T, args ...string) (output string, status int) {
	t.Helper()
	testkit.SkipOnWindows(t, "a shell")
	testkit.DependOnRepository(t)
	bin := t.TempDir()
	const fakeGo = "#!/bin/sh\necho \"FULL_TESTS=$FULL_TESTS $*\"\nexit 3\n"
	testkit.Must(t, os.WriteFile(filepath.Join(bin, "go"), []byte(fakeGo), 0o700))

	cmd := exec.CommandContext(t.Context(), "../../../"+runner, args...)
	cmd.Env = append(os.Environ(), "FULL_TESTS=", "PATH="+bin+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// A job that longJobs overlooked would escape the other tests of this package.
func TestRunnerListsEveryJobWithASummary(t *testing.T) {
	output, _ := callRunner(t)
	_, list, _ := strings.Cut(output, "Jobs:\n")
	var listed []string
	for line := range strings.Lines(list) {
		name, summary, _ := strings.Cut(strings.TrimSpace(line), " ")
		listed = append(listed, name)
		if !strings.HasSuffix(summary, ".") {
			t.Errorf("begin the comment of the job %s with a sentence of one line", name)
		}
	}
	slices.Sort(listed)
	if parsed := slices.Sorted(maps.Keys(longJobs())); !slices.Equal(listed, parsed) {
		t.Errorf("the runner lists %v, but this package finds %v in %s", listed, parsed, jobTable)
	}
}

func TestRunner(t *testing.T) {
	for _, c := range []struct {
		args   string
		want   string
		status int
	}{
		{"nothing", "There is no job 'nothing'", 2},
		{"help nothing", "There is no job 'nothing'", 2},
		{"help chaos", "\nInstalls: network\n", 0},
		{"stop", "FULL_TESTS=1 test ./e2e/faults", 3},
		{"fleet", "^TestLongFleet$/^(.*)$ ", 3},
		{"fleet burst idle-.* -fleet-keep", "^TestLongFleet$/^(burst|idle-.*)$ ", 3},
		{"fleet burst -fleet-size 20", " -v -fleet-size 20\n", 3},
	} {
		t.Run(c.args, func(t *testing.T) {
			output, status := callRunner(t, strings.Fields(c.args)...)
			if status != c.status || !strings.Contains(output, c.want) {
				t.Errorf("got status %d and %q, want status %d and %q", status, output, c.status, c.want)
			}
		})
	}
}

func TestJobEndsAtItsFirstFailure(t *testing.T) {
	output, status := callRunner(t, "core")
	if status != 3 || strings.Count(output, "\n") != 1 {
		t.Errorf("got status %d and %q, want status 3 after one command", status, output)
	}
}

func TestEveryScriptBelongsToAJob(t *testing.T) {
	var sourced []string
	for _, line := range jobScript.FindAllStringSubmatch(read(jobTable), -1) {
		sourced = append(sourced, line[1])
	}
	wantSame(t, "the jobs in "+jobTable, sourced, glob("e2e/long/scripts/*"))

	for _, file := range glob("e2e/long/*") {
		if !slices.Contains([]string{runner, jobTable, "e2e/long/scripts"}, file) {
			t.Errorf("nothing runs %s; make it a job in %s", file, jobTable)
		}
	}
}

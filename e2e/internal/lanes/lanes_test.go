package lanes

import (
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/murmurate/murmurate/internal/testkit"
)

const evidencePage = "design/evidence.md"

var citedTest = regexp.MustCompile(`\b(Test|Fuzz)[A-Z0-9]\w*`)

// matrix returns the values of one dimension of the jobs in a GitHub workflow.
func matrix(t *testing.T, workflow, dimension string) (values []string) {
	t.Helper()
	var file struct {
		Jobs map[string]struct {
			Strategy struct{ Matrix map[string][]string }
		}
	}
	testkit.Must(t, yaml.Unmarshal([]byte(read(".github/workflows/"+workflow)), &file))
	for _, job := range file.Jobs {
		values = append(values, job.Strategy.Matrix[dimension]...)
	}
	return values
}

// nightlyJobs returns the text of each job that has to run every night, by the command that starts it.
func nightlyJobs() map[string]string {
	jobs := map[string]string{".ci/nightly": read(".ci/nightly")}
	for name, text := range longJobs() {
		jobs[runner+" "+name] = text
	}
	return jobs
}

// scheduledJobs returns the commands of the nightly workflow, without the jobs' arguments.
func scheduledJobs(t *testing.T) (jobs []string) {
	t.Helper()
	withoutArguments := regexp.MustCompile(`^(` + runner + ` )?\S+`)
	for _, line := range matrix(t, "nightly.yml", "command") {
		jobs = append(jobs, withoutArguments.FindString(line))
	}
	return jobs
}

// commandsOfCI returns the go test commands of all lanes and scheduled jobs.
func commandsOfCI(t *testing.T) (commands []command) {
	t.Helper()
	for _, lane := range matrix(t, "ci.yml", "lane") {
		commands = append(commands, parseCommands(read(".ci/run")+read(".ci/lanes/"+lane))...)
	}
	jobs := nightlyJobs()
	for _, job := range scheduledJobs(t) {
		commands = append(commands, parseCommands(jobs[job])...)
	}
	return commands
}

func glob(pattern string) []string { return testkit.Value(fs.Glob(repository, pattern)) }

func wantSame(t *testing.T, what string, got, want []string) {
	t.Helper()
	for _, name := range want {
		if !slices.Contains(got, name) {
			t.Errorf("add %s to %s", name, what)
		}
	}
	for _, name := range got {
		if !slices.Contains(want, name) {
			t.Errorf("%s does not exist; remove it from %s", name, what)
		}
	}
}

func TestEveryLaneRuns(t *testing.T) {
	var lanes []string
	for _, file := range glob(".ci/lanes/*") {
		lanes = append(lanes, path.Base(file))
	}
	byDefault := regexp.MustCompile(`(?m)^all=\((.*)\)`).FindStringSubmatch(read(".ci/run"))[1]
	wantSame(t, "the lanes in .ci/run", strings.Fields(byDefault), lanes)
	wantSame(t, "the lanes in .github/workflows/ci.yml", matrix(t, "ci.yml", "lane"), lanes)
}

func TestEveryLongJobIsScheduled(t *testing.T) {
	jobs := slices.Sorted(maps.Keys(nightlyJobs()))
	wantSame(t, "the commands in .github/workflows/nightly.yml", scheduledJobs(t), jobs)
}

func TestEveryTestRunsInCIOrIsManual(t *testing.T) {
	commands := commandsOfCI(t)
	evidence := read(evidencePage)
	for _, test := range allTests() {
		runs := slices.ContainsFunc(commands, func(c command) bool { return c.runs(test) })
		mark := "`" + test.name + "` (manual)"
		if !runs && !strings.Contains(evidence, mark) {
			t.Errorf("no lane or nightly job runs %s of ./%s with %s; add it to one, or write %q in %s",
				test.name, test.dir, strings.Join(test.needs, " and "), mark, evidencePage)
		}
	}
}

func TestEvidenceCitesWhatExists(t *testing.T) {
	evidence := read(evidencePage)
	cited := citedTest.FindAllString(evidence, -1)
	if len(cited) == 0 {
		t.Fatalf("%s cites no test", evidencePage)
	}
	for _, name := range cited {
		if !slices.ContainsFunc(allTests(), func(test test) bool { return test.name == name }) {
			t.Errorf("%s cites %s, which does not exist", evidencePage, name)
		}
	}

	jobs := nightlyJobs()
	for _, job := range regexp.MustCompile(runner+` [\w-]+`).FindAllString(evidence, -1) {
		if jobs[job] == "" {
			t.Errorf("%s cites %s, which does not exist", evidencePage, job)
		}
	}

	files := regexp.MustCompile(`e2e/long/[\w-]+`).FindAllString(evidence, -1)
	for _, list := range regexp.MustCompile(`; scenario ([\w, ]+) \|`).FindAllStringSubmatch(evidence, -1) {
		for name := range strings.SplitSeq(list[1], ", ") {
			files = append(files, "integration/scenario/testdata/"+name+".*")
		}
	}
	for _, file := range files {
		if len(glob(file)) == 0 {
			t.Errorf("%s cites %s, which does not exist", evidencePage, file)
		}
	}
}

// go test passes if its pattern matches nothing, as after a test was renamed or moved.
func TestEveryCommandSelectsATest(t *testing.T) {
	for _, c := range commandsOfCI(t) {
		if len(c.packages) > 0 && !slices.ContainsFunc(allTests(), c.selects) {
			t.Errorf("this command selects no test: %s", c.line)
		}
		// A pattern can also list several names, of which only one is gone.
		for _, name := range citedTest.FindAllString(c.line, -1) {
			if !slices.ContainsFunc(allTests(), func(test test) bool { return strings.HasPrefix(test.name, name) }) {
				t.Errorf("no test begins with %s: %s", name, c.line)
			}
		}
	}
}

// The test cache cannot see the files that the go command reads for a test.
func TestPackagesThatRunGoDependOnTheRepository(t *testing.T) {
	runsGo := regexp.MustCompile(`exec\.Command(Context)?\((.*, )?"go", `)
	declares := regexp.MustCompile(`DependOnRepository\(t\)|harness\.Main\(m\)`)
	declared := map[string]bool{}
	for name, text := range testSources() {
		if declares.MatchString(text) {
			declared[path.Dir(name)] = true
		}
	}
	for name, text := range testSources() {
		if runsGo.MatchString(text) && !declared[path.Dir(name)] {
			t.Errorf("%s runs the go command, so its test must call testkit.DependOnRepository", name)
		}
	}
}

func TestACommandRunsOnlyWhatItEnables(t *testing.T) {
	tests := findTests(map[string]string{
		harnessDir + "/gates.go": `package harness
			func Long(t *testing.T) { if os.Getenv("E2E_LONG") == "" { t.Skip() } }`,
		"a/a_test.go": `package a
			func TestPlain(t *testing.T) {}
			func TestFlag(t *testing.T) { if !*long { t.Skip() } }
			func TestLong(t *testing.T) { t.Run("", func(t *testing.T) { c := start(t) }) }
			func TestOff(t *testing.T) { t.Skip() }
			func start(t *testing.T) { harness.Long(t) }`,
		"a/other_test.go": "//go:build other\n\npackage a\nfunc TestOther(t *testing.T) {}",
		"a/b/b_test.go":   "//go:build full\n\npackage b\nfunc TestTagged(t *testing.T) {}",
	})
	for line, want := range map[string]string{
		`go test ./...`:                                "TestPlain",
		`go test ./a/... -tags full`:                   "TestPlain TestTagged",
		`go test ./a -tags full -long -skip Plain`:     "TestFlag",
		`E2E_LONG=1 go test ./a -run "${1:-Long\$}/x"`: "TestLong",
		`go test ./a -run Long`:                        "",
		`FULL_TESTS='' go test ./a`:                    "",
		"unset FULL_TESTS\ngo test ./a":                "",
		`go test -short ./a`:                           "",
		`go test .`:                                    "",
		`# go test ./a`:                                "",
	} {
		var got []string
		for _, c := range parseCommands("export FULL_TESTS=1\n" + line) {
			for _, test := range tests {
				if c.runs(test) {
					got = append(got, test.name)
				}
			}
		}
		slices.Sort(got)
		if strings.Join(got, " ") != want {
			t.Errorf("%s runs %v, want [%s]", line, got, want)
		}
	}
}

package clients

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// guidePolicies returns the list of policies in a guide's first configuration.
func guidePolicies(t *testing.T, name string) string {
	t.Helper()
	blocks := guideBlocks(t, name)
	first := blocks[slices.IndexFunc(blocks, func(b []string) bool { return b[1] == "yaml" })]
	_, policies, _ := strings.Cut(first[2], "policies:\n")
	return policies
}

func TestTeamsExampleHasThePoliciesOfThreeGuides(t *testing.T) {
	t.Parallel()
	teams := string(testkit.Value(os.ReadFile("../../examples/teams/murmurate.yaml")))
	for _, name := range []string{"api-plans", "login-protection", "providers"} {
		for p := range strings.SplitSeq("\n"+guidePolicies(t, name), "\n  - ") {
			if !strings.Contains(teams, p) {
				t.Errorf("examples/teams lacks this policy of %s:\n%s", guides[name].page, p)
			}
		}
	}
}

// A reader pastes the policies of the guides into one file, and sets no tokens that would keep
// them apart. No policy may then apply to the requests of another guide's program.
func TestPoliciesOfTheGuidesWorkInOneFile(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	harness.Find(t, "curl")
	pasted := "node: {data_dir: data}\npolicies:\n"
	for _, name := range []string{"api-plans", "llm-budgets", "login-protection", "priority", "providers", "regions"} {
		pasted += guidePolicies(t, name)
	}
	// The two LLM guides are alternatives, so their policies have the same name.
	pasted += strings.Replace(guidePolicies(t, "llm-proxy"), "name: llm\n", "name: llm-proxy\n", 1)
	sh := newGuideShell(t)
	testkit.Must(t, os.WriteFile(filepath.Join(sh.dir, "pasted.yaml"), []byte(pasted), 0o600))
	sh.run("murmurate serve --config pasted.yaml &")
	sh.run("PORT=8080 go run ./examples/login &")
	sh.run("PORT=8081 go run ./examples/plans &")
	sh.run("PORT=9000 go run ./examples/mockprovider &")

	const statuses = "curl -s -o /dev/null -w '%{http_code} ' "
	for _, step := range []struct{ command, want string }{
		{statuses + "-X POST -u demo:right '127.0.0.1:8080/login?n=[1-6]'", "200 200 200 200 200 200"},
		{statuses + "-X POST -u demo:wrong '127.0.0.1:8080/login?n=[1-6]'", "401 401 401 401 401 429"},
		{statuses + "127.0.0.1:8080/about", "404"},
		{statuses + "-H 'X-Api-Key: key-2' '127.0.0.1:8081/v1/report?n=[1-4]'", "200 200 200 403"},
		{"go run ./examples/provider", "200 OK 200 OK"},
	} {
		if got := sh.run(step.command); !outputMatches(got, step.want) {
			t.Errorf("$ %s\n%s\nwant %s", step.command, got, step.want)
		}
	}

	// The policies of the recipes would not deny these requests, but count or delay them.
	// The plan has limits with the same names as the policies for regions.
	for request, foreign := range map[string][]string{
		"-X POST -u ana:wrong 127.0.0.1:8080/login":     {"provider", "backend", `"rate"`, `"month"`},
		"-H 'X-Api-Key: key-2' 127.0.0.1:8081/v1/items": {"provider", "backend"},
	} {
		got := sh.run("curl -si " + request)
		hasForeign := slices.ContainsFunc(foreign, func(name string) bool { return strings.Contains(got, name) })
		if !strings.Contains(strings.ToLower(got), "ratelimit") || hasForeign {
			t.Errorf("curl %s:\n%s", request, got)
		}
	}
}

package limiter_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// root is the module's folder, seen from here.
const root = ".."

func TestRowsMatchTheAlgorithms(t *testing.T) {
	t.Parallel()
	constants := algorithmConstants(t)
	for i := range 256 {
		a := limiter.Algorithm(i)
		constant := ""
		if i >= 1 && i <= len(constants) {
			constant = constants[i-1]
		}
		got := *a.Properties()
		if !strings.EqualFold(strings.ReplaceAll(got.Name, "_", ""), constant) {
			t.Errorf("row %d is named %q, but its constant is %q: change limiter/algorithmproperties.go", i, got.Name, constant)
			continue
		}

		in := func(group ...limiter.Algorithm) bool { return slices.Contains(group, a) }
		want := limiter.AlgorithmProperties{
			Name:      got.Name,
			Bucket:    in(limiter.TokenBucket, limiter.LeakyBucket),
			Queues:    in(limiter.LeakyBucket),
			Windowed:  in(limiter.FixedWindow, limiter.Quota),
			Fades:     in(limiter.SlidingWindow),
			KeepsList: in(limiter.SlidingLog, limiter.Concurrency),
		}
		if got != want {
			t.Errorf("%s has the row %+v, but this test expects %+v. If the row is right, correct the test. Also update the messages and pages "+
				"that list the algorithms with a property, which `git grep 'fixed_window and quota'` finds for Windowed", constant, got, want)
		}
	}
}

func TestDashboardCanTellBucketsByName(t *testing.T) {
	t.Parallel()
	for _, a := range limiter.Algorithms() {
		if strings.HasSuffix(a.String(), "_bucket") != a.Properties().Bucket {
			t.Errorf("observe/dashboard/static/parts/actions.js offers a burst if a name ends in _bucket, which is wrong for %v", a)
		}
	}
}

// The npm package generates its types from openapi.json, and the Python package lists no algorithms.
func TestFilesListEveryAlgorithm(t *testing.T) {
	t.Parallel()
	for _, list := range []struct {
		file    string
		pattern string // a regular expression, with %s for the name
		remedy  string
		except  []limiter.Algorithm
	}{
		{file: "config/policyfields.go", pattern: `"LimitSpec\.algorithm":.*\b%s `, remedy: "describe it under LimitSpec.algorithm"},
		{file: "config.schema.json", pattern: `"%s"`, remedy: "run go generate ./config"},
		{file: "deploy/helm/murmurate/values.schema.json", pattern: `"%s"`, remedy: "run E2E_DEPLOY=1 go test ./e2e/deploy -run TestDeployHelmSchema -update"},
		{file: "config.example.yaml", pattern: `algorithm: %s\b`, remedy: "give an example"},
		{file: "docs/reference/policies.md", pattern: "(?m)^\\| `%s` \\|", remedy: "add a row to the table of algorithms"},
		{file: "httpapi/openapi.json", pattern: `"%s"`, remedy: "add it to the schemas Limit, LimitFields and LimitResult"},
		{
			file: "limiter/testdata/algorithms.json", pattern: `"algorithm":"%s"`, remedy: "add cases",
			// A case cannot describe leases, and a quota has the arithmetic of a fixed window.
			except: []limiter.Algorithm{limiter.Concurrency, limiter.Quota},
		},
		{
			file: "integration/scenario/random.go", pattern: `Sprintf\("\w+ %s `, remedy: "give it a policy in generator.policies",
			// The scenarios take no leases, and random_throttled.go has the quota.
			except: []limiter.Algorithm{limiter.Concurrency, limiter.Quota},
		},
	} {
		text, err := os.ReadFile(filepath.Join(root, list.file))
		testkit.Must(t, err)
		for _, a := range limiter.Algorithms() {
			listed := regexp.MustCompile(fmt.Sprintf(list.pattern, a)).Match(text)
			excepted := slices.Contains(list.except, a)
			switch {
			case !listed && !excepted:
				t.Errorf("%s lacks %v: %s", list.file, a, list.remedy)
			case listed && excepted:
				t.Errorf("%s has %v: remove the exception from this test", list.file, a)
			}
		}
	}
}

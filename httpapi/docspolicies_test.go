package httpapi

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

var jsonBlock = regexp.MustCompile("(?ms)^```json\n(.*?)^```$")

// What the page on policies shows of a check is one.
func TestChecksOfThePoliciesPage(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/reference/policies.md")
	testkit.Must(t, err)
	checks := 0
	for _, block := range jsonBlock.FindAllSubmatch(page, -1) {
		if !strings.Contains(string(block[1]), `"attributes"`) {
			continue
		}
		checks++
		if _, err := decodeCheck(block[1]); err != nil {
			t.Errorf("%v in\n%s", err, block[1])
		}
	}
	if checks == 0 {
		t.Error("there is none")
	}
}

package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// A guide is the part of the manual that shows one example.
type guide struct {
	example string // a directory in examples/
	page    string // a file in docs/guides/
	section string // the title of a second-level heading, or "" for the whole page
}

// guides has each guide under the name of its subtests.
var guides = map[string]guide{
	"api-plans":        {example: "plans", page: "api-plans.md"},
	"llm-budgets":      {example: "llmsdk", page: "llm-budgets.md", section: "Charge calls in your code"},
	"llm-proxy":        {example: "llm", page: "llm-budgets.md", section: "Charge calls in a proxy"},
	"login-protection": {example: "login", page: "abuse.md", section: "Logins"},
	"other-languages":  {example: "languages", page: "other-languages.md"},
	"priority":         {example: "priority", page: "recipes.md", section: "Give important traffic priority"},
	"providers":        {example: "provider", page: "recipes.md", section: "Call a provider within its limits"},
	"regions":          {example: "regions", page: "recipes.md", section: "Limit across regions"},
	"teams":            {example: "teams", page: "teams.md"},
}

var fencedBlock = regexp.MustCompile("(?ms)^```([a-z]+)\n(.*?)^```$")

// guideBlocks returns the matches of fencedBlock in the named guide.
func guideBlocks(t *testing.T, name string) [][]string {
	t.Helper()
	g := guides[name]
	page, err := os.ReadFile("../../docs/guides/" + g.page)
	testkit.Must(t, err)
	text := string(page)
	if g.section != "" {
		_, rest, found := strings.Cut(text, "\n## "+g.section+"\n")
		if !found {
			t.Fatalf("%s has no section %q", g.page, g.section)
		}
		text, _, _ = strings.Cut(rest, "\n## ")
	}
	return fencedBlock.FindAllStringSubmatch(text, -1)
}

// Each block of code or configuration in a guide is part of its example.
func TestGuidesQuoteTheirExamples(t *testing.T) {
	t.Parallel()
	for name, g := range guides {
		files, err := filepath.Glob("../../examples/" + g.example + "/*.*")
		testkit.Must(t, err)
		var source []byte
		for _, file := range files {
			text, err := os.ReadFile(file)
			testkit.Must(t, err)
			source = append(source, text...)
		}
		for _, block := range guideBlocks(t, name) {
			if !slices.Contains([]string{"console", "sh", "text"}, block[1]) && !strings.Contains(squeeze(string(source)), squeeze(block[2])) {
				t.Errorf("%s has code that examples/%s lacks:\n%s", g.page, g.example, block[2])
			}
		}
	}
}

// TestGuides follows each guide as a reader would. A console block has commands and what they
// print, with "..." for any text. A text block is output of a background program or an sh block.
// The sh blocks run the example in different languages, and the guide is followed once with each.
func TestGuides(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name := range guides {
		blocks := guideBlocks(t, name)
		services := make(map[string]string)
		for _, block := range blocks {
			if block[1] == "sh" {
				services[strings.Fields(block[2])[0]] = block[2]
			}
		}
		if len(services) == 0 {
			services["go"] = "" // the console blocks start the example
		}
		for runner, service := range services {
			t.Run(name+"/"+runner, func(t *testing.T) { followGuide(t, blocks, service) })
		}
	}
}

func followGuide(t *testing.T, blocks [][]string, service string) {
	harness.Find(t, "curl")
	sh := newGuideShell(t)
	compared := 0
	for _, block := range blocks {
		switch kind, text := block[1], block[2]; {
		case kind == "sh" && text == service:
			fmt.Fprint(&sh.output, sh.run(strings.TrimSpace(text)))
		case kind == "text":
			awaitOutput(t, "..."+text+"...", sh.output.String)
		case kind == "console":
			for _, step := range strings.Split("\n"+text, "\n$ ")[1:] {
				command, want, _ := strings.Cut(step, "\n")
				got := sh.run(command)
				if want == "" {
					continue
				}
				compared++
				if strings.HasPrefix(command, "murmurate quota") || strings.HasPrefix(command, "murmurate peek") {
					awaitOutput(t, want, func() string { return sh.run(command) }) // a settlement follows its response
				} else if !outputMatches(got, want) {
					t.Errorf("$ %s\n%s\nThe guide says:\n%s", command, got, want)
				}
			}
		}
	}
	if compared == 0 {
		t.Error("the guide shows no command with its output")
	}
}

func awaitOutput(t *testing.T, want string, output func() string) {
	t.Helper()
	var got string
	defer func() {
		if !outputMatches(got, want) {
			t.Logf("the output is:\n%s", got)
		}
	}()
	testkit.Eventually(t, fmt.Sprintf("the output %q", want), func() bool {
		got = output()
		return outputMatches(got, want)
	})
}

var ellipsis = regexp.MustCompile(` ?(\\\.){3} ?`)

func outputMatches(got, want string) bool {
	pattern := ellipsis.ReplaceAllString(regexp.QuoteMeta(squeeze(want)), ".*")
	return regexp.MustCompile("^" + pattern + "$").MatchString(squeeze(got))
}

// squeeze reduces each run of white space to one space.
func squeeze(s string) string { return strings.Join(strings.Fields(s), " ") }

package docs

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var quotedCode = regexp.MustCompile("`([^`\n]+)`")

// A reader searches a log for the messages on the troubleshooting page, so a message must not be
// reworded without the page.
func TestTroubleshootingQuotesRealMessages(t *testing.T) {
	source := productSource(t)
	checked := 0
	for _, match := range quotedCode.FindAllStringSubmatch(read(t, "docs/troubleshooting.md"), -1) {
		quote := match[1]
		if !isMessage(quote) {
			continue
		}
		checked++
		if !strings.Contains(source, quote) {
			t.Errorf("troubleshooting.md quotes %q, which is not in the source", quote)
		}
	}
	if checked == 0 {
		t.Error("troubleshooting.md quotes no message")
	}
}

var quotedSetting = regexp.MustCompile(`^"?\w+"?: \S+$`)

// isMessage tells a quoted message from a name, a command and a setting with its value.
func isMessage(quote string) bool {
	isName := !strings.Contains(quote, " ")
	isCommand := strings.HasPrefix(quote, "murmurate ")
	return !isName && !isCommand && !quotedSetting.MatchString(quote)
}

// productSource returns the code of the program, the Go packages, and the npm and Python packages.
func productSource(t *testing.T) string {
	t.Helper()
	var source strings.Builder
	for _, name := range sourceFiles(t, ".") {
		isCode := slices.Contains([]string{".go", ".ts", ".py"}, path.Ext(name))
		isTest := strings.Contains(name, "test") || strings.HasPrefix(name, "e2e/")
		if isCode && !isTest {
			source.WriteString(read(t, name))
		}
	}
	return source.String()
}

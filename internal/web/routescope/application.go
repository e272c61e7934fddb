package routescope

import (
	"cmp"
	"os"
	"regexp"
	"strings"
)

// ApplicationVariable is the environment variable that names the application.
const ApplicationVariable = "MURMURATE_APPLICATION"

// Application returns the name of a limit's application, or "" if it has none. option is what the
// limit was given. A private scope has none, because its limits never continue another's counts.
func (s *Scope) Application(option string) string {
	if s.Private {
		return ""
	}
	return cmp.Or(strings.TrimSpace(option), strings.TrimSpace(os.Getenv(ApplicationVariable)))
}

// stockWord matches the words in the names that tools, tutorials and templates give to every program.
var stockWord = regexp.MustCompile(`^(my)?(` +
	`chi|echo|fiber|gin|go|golang|http` +
	`|api|app|application|backend|proj|project|server|service|site|web|webapp|website` +
	`|base|cmd|conf|config|core|index|init|m|main|module|root|routes|run|src` +
	`|demo|dev|example|hello|local|prod|production|quickstart|sample|tutorial` +
	`|com|org|command|line|arguments` + // example.com/app, and what "go build main.go" records
	`)?$`)

var betweenWords = regexp.MustCompile(`[^\pL\pN]+`)

// isStockName reports whether other applications are likely to have this name too.
func isStockName(name string) bool {
	for _, word := range betweenWords.Split(strings.ToLower(name), -1) {
		if !stockWord.MatchString(word) {
			return false
		}
	}
	return true
}

// CheckApplication returns a warning if other services on the cluster may derive the same names as
// a limit of this application, which is "" if it has no name. It also returns the name that it judged.
func (s *Scope) CheckApplication(application string) (name, warning string) {
	name = cmp.Or(application, program())
	if s.Alone || !isStockName(name) {
		return name, ""
	}
	return name, stockNameWarning
}

package routescope

import (
	"cmp"
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"
)

// ApplicationVariable is the environment variable that names the application.
const ApplicationVariable = "MURMURATE_APPLICATION"

// Application returns the name of a limit's application, and whether the user gave it. option is what
// the limit was given. Without that and the variable, the name is the import path of the main package.
func Application(option string) (name string, given bool) {
	name = cmp.Or(strings.TrimSpace(option), strings.TrimSpace(os.Getenv(ApplicationVariable)))
	if name != "" {
		return name, true
	}
	return mainPackage(), false
}

var mainPackage = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	return info.Path
})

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

// ApplicationWarning returns a warning if other services on the cluster may have this name too, or else "".
func (s *Scope) ApplicationWarning(application string) string {
	if s.Alone || !isStockName(application) {
		return ""
	}
	return stockNameWarning
}

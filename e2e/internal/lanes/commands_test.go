package lanes

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// command is a line of a script that runs go test.
type command struct {
	line      string
	has       map[string]bool // in the terms of test.needs
	packages  []string
	run, skip *regexp.Regexp // for the names of top-level tests; nil without the flag
}

var (
	shellWord     = regexp.MustCompile(`(?:[^\s'"]|'[^']*'|"[^"]*")+`)
	shellComment  = regexp.MustCompile(`(^| )#.*`)
	shellDefault  = regexp.MustCompile(`\$\{\w+:-([^}]*)\}`)
	shellQuoting  = strings.NewReplacer(`'`, "", `"`, "", `\$`, "$")
	shellVariable = regexp.MustCompile(`^([A-Z0-9_]+)=(.*)`)
)

// parseCommands returns the go test commands of a script that is run without arguments. It does not
// see packages that come from a variable, so a script has to spell out those that only it runs.
func parseCommands(script string) (commands []command) {
	var exported []string
	for line := range strings.Lines(strings.ReplaceAll(script, "\\\n", "")) {
		line = strings.TrimSpace(shellComment.ReplaceAllString(line, ""))
		words := shellWord.FindAllString(shellDefault.ReplaceAllString(line, "$1"), -1)
		for i, word := range words {
			words[i] = shellQuoting.Replace(word)
		}
		switch {
		case strings.Contains(line, "go test "):
			commands = append(commands, parseCommand(line, slices.Concat(exported, words)))
		case strings.HasPrefix(line, "export "), strings.HasPrefix(line, "GOFLAGS="):
			exported = append(exported, words...)
		case strings.HasPrefix(line, "unset "):
			for _, name := range words[1:] {
				exported = append(exported, name+"=")
			}
		}
	}
	return commands
}

func parseCommand(line string, words []string) command {
	c := command{line: line, has: map[string]bool{}}
	for i, word := range words {
		assignment := shellVariable.FindStringSubmatch(word)
		switch {
		case strings.Contains(word, "-tags="):
			c.has[fullTag] = strings.Contains(word, "-tags=full")
		case word == "-tags":
			c.has[fullTag] = strings.HasPrefix(words[i+1], "full")
		case assignment != nil:
			c.has[assignment[1]] = assignment[2] != ""
		case word == "-run":
			c.run = topLevel(words[i+1])
		case word == "-skip":
			c.skip = regexp.MustCompile(words[i+1])
		case strings.HasPrefix(word, "-"):
			c.has[word] = true
		case word == ".", strings.HasPrefix(word, "./"):
			c.packages = append(c.packages, path.Clean(word))
		}
	}
	return c
}

// topLevel returns the part of a -run pattern that selects tests, without that for their subtests.
func topLevel(pattern string) *regexp.Regexp {
	tests, _, _ := strings.Cut(pattern, "/")
	return regexp.MustCompile(tests)
}

// selects reports whether the command's packages and patterns match the test.
func (c command) selects(t test) bool {
	hasDir := func(pattern string) bool {
		prefix, recursive := strings.CutSuffix(pattern, "...")
		return pattern == t.dir || recursive && strings.HasPrefix(t.dir+"/", prefix)
	}
	named := c.run == nil || c.run.MatchString(t.name)
	skipped := c.skip != nil && c.skip.MatchString(t.name)
	return named && !skipped && slices.ContainsFunc(c.packages, hasDir)
}

// runs reports whether the command runs the test at its full size.
func (c command) runs(t test) bool {
	// Many tests skip with -short or -race, and -c only compiles.
	if c.has["-short"] || c.has["-race"] || c.has["-c"] {
		return false
	}
	lacks := func(need string) bool { return !c.has[need] }
	return !slices.ContainsFunc(t.needs, lacks) && c.selects(t)
}

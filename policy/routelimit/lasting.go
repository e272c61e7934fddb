package routelimit

import (
	"regexp"
	"strings"
	"time"
)

// These match the ends of the names that have a hash. Middleware joins the hash with a dot,
// and numbers the limits that tie. limitName joins it with a hyphen.
var (
	numberedEnd = regexp.MustCompile(`\.[0-9a-f]{10}\.[0-9]+$`)
	derivedEnd  = regexp.MustCompile(`-[0-9a-f]{10}$`)
	hashedEnd   = regexp.MustCompile(`(-[0-9a-f]{10}|\.[0-9a-f]{10}(\.[0-9]+)?)$`)
)

// DeployWarning says why a limit's name may not outlast a deploy, and how to get one that does. It returns ""
// for a lasting name. periods are those of the limit's rates, if they are known.
func DeployWarning(name string, periods []time.Duration) string {
	const consequence = "That restarts its counts once, and you must then set its overrides again"
	switch {
	case numberedEnd.MatchString(name):
		return "the limit's name may not outlast a deploy: only its order in the program tells it from another limit, " +
			"so an edit can move this override to that one. Give the limit a name in the code. " + consequence
	case derivedEnd.MatchString(name) && !isGivenPhrase(name, periods):
		return "the limit's name may not outlast a deploy: unless you gave the limit a name, this one is derived from the code, " +
			"so an edit can end this override or move it to another route. " +
			"Upgrade the service's middleware from 0.7, set MURMURATE_APPLICATION in it, or give the limit a name. " + consequence
	}
	return ""
}

// isGivenPhrase reports whether name is the hashed form of its own words, as that of "password reset" is.
// The text behind a derived name also describes the code, so it gives another hash.
func isGivenPhrase(name string, periods []time.Duration) bool {
	words, _ := Words(name)
	for _, separator := range []string{" ", ":", "/"} {
		phrase := strings.ReplaceAll(words, "-", separator)
		for _, period := range periods {
			if limitName(phrase, period) == name {
				return true
			}
		}
	}
	return false
}

// Words returns the readable part of a name, and whether a hash follows it.
func Words(name string) (words string, hashed bool) {
	words = hashedEnd.ReplaceAllString(name, "")
	return words, words != name
}

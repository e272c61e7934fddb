package httpsyntax

import (
	"cmp"
	"net/http"
	"regexp"
	"strings"
	"time"
)

// limit is the state of one of the server's limits, as written. A missing value is empty.
type limit struct {
	remaining string
	reset     string
}

// UntilReset returns the time until all limits in h that have nothing remaining are reset. ok
// is false if there is no such limit.
func UntilReset(h http.Header, now time.Time) (longest time.Duration, ok bool) {
	for _, l := range append(ietfLimits(h), pairedLimits(h)...) {
		remaining, valid := parseDecimal(l.remaining)
		if !valid || remaining > 0 {
			continue
		}
		wait, valid := parseReset(l.reset, serverTime(h, now))
		if valid {
			longest = max(longest, wait)
			ok = true
		}
	}
	return longest, ok
}

// remainingHeader matches the canonical names of the headers that hold a limit's remaining units.
// OpenAI puts the unit last (X-Ratelimit-Remaining-Tokens), and Anthropic before "Remaining".
// X and others write Rate-Limit as two words.
var remainingHeader = regexp.MustCompile(`^((X-)?Rate(l|-L)imit-Remaining(-.+)?|Anthropic-Ratelimit-.+-Remaining)$`)

// pairedLimits returns the limits that have one header for the remaining units and another for
// the reset.
func pairedLimits(h http.Header) []limit {
	var limits []limit
	for name := range h {
		if remainingHeader.MatchString(name) {
			resetName := strings.Replace(name, "-Remaining", "-Reset", 1)
			limits = append(limits, limit{remaining: h.Get(name), reset: h.Get(resetName)})
		}
	}
	return limits
}

// quotedString matches the name of a limit, which may contain separators.
var quotedString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// ietfLimits returns the limits in the RateLimit header of the IETF draft.
func ietfLimits(h http.Header) []limit {
	list := strings.Join(h.Values("RateLimit"), ",")
	if list == "" {
		return nil
	}
	list = quotedString.ReplaceAllString(list, "")

	// In revision 07, the whole header describes one limit.
	limits := []limit{{remaining: parameter(list, ",", "remaining="), reset: parameter(list, ",", "reset=")}}

	// From revision 08, each item describes one. The newer names of r and t are a and w.
	for item := range strings.SplitSeq(list, ",") {
		limits = append(limits, limit{
			remaining: cmp.Or(parameter(item, ";", "r="), parameter(item, ";", "a=")),
			reset:     cmp.Or(parameter(item, ";", "t="), parameter(item, ";", "w=")),
		})
	}
	return limits
}

// parameter returns the rest of the first element of list that has the prefix, or "".
func parameter(list, separator, prefix string) string {
	for element := range strings.SplitSeq(list, separator) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(element), prefix); ok {
			return value
		}
	}
	return ""
}

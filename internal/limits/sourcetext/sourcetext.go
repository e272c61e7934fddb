package sourcetext

import "strings"

// The functions that can enclose a source.
const (
	Lower = "lower"
	Trim  = "trim"
)

// Cut removes the outermost function from a source. function is empty if there is none. closed
// reports whether it has its closing parenthesis.
func Cut(written string) (function, inner string, closed bool) {
	written = strings.TrimSpace(written)
	function, inner, found := strings.Cut(written, "(")
	if !found || (function != Lower && function != Trim) {
		return "", written, false
	}
	inner, closed = strings.CutSuffix(inner, ")")
	return function, strings.TrimSpace(inner), closed
}

// Bare returns a source without the functions and the space around it.
func Bare(written string) string {
	function, inner, _ := Cut(written)
	if function == "" {
		return inner
	}
	return Bare(inner)
}

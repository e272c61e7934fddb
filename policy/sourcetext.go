package policy

import "strings"

// The functions that can enclose a source.
const (
	FunctionLower = "lower"
	FunctionTrim  = "trim"
)

// CutSourceFunction removes the outermost function from a source. function is empty if there is none. closed
// reports whether it has its closing parenthesis.
func CutSourceFunction(written string) (function, inner string, closed bool) {
	written = strings.TrimSpace(written)
	function, inner, found := strings.Cut(written, "(")
	if !found || (function != FunctionLower && function != FunctionTrim) {
		return "", written, false
	}
	inner, closed = strings.CutSuffix(inner, ")")
	return function, strings.TrimSpace(inner), closed
}

// BareSource returns a source without the functions and the space around it.
func BareSource(written string) string {
	function, inner, _ := CutSourceFunction(written)
	if function == "" {
		return inner
	}
	return BareSource(inner)
}

package usertext

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
)

// maxRegexBytes bounds the text of a regular expression.
const maxRegexBytes = 4096

// CompileRegex compiles an RE2 expression. The error does not quote it, because that
// of an exemption may be a secret.
func CompileRegex(written string) (*regexp.Regexp, error) {
	if written == "" || len(written) > maxRegexBytes {
		return nil, fmt.Errorf("must be a regular expression of 1 to %d bytes, got %d", maxRegexBytes, len(written))
	}
	re, err := regexp.Compile(written)
	bad, ok := errors.AsType[*syntax.Error](err)
	if !ok {
		return re, err
	}
	hint := ""
	switch {
	case bad.Code == syntax.ErrMissingRepeatArgument:
		hint = `; write .* for any text, and \* for a star`
	case bad.Code == syntax.ErrInvalidPerlOp, bad.Code == syntax.ErrInvalidEscape, strings.HasPrefix(bad.Expr, "(?<"):
		hint = "; RE2 has no lookaround or backreferences"
	}
	return nil, fmt.Errorf("invalid regular expression: %s%s", bad.Code, hint)
}

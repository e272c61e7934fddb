package usertext

import (
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestGlobsAgreeWithRegexp(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringOfN(rapid.RuneFrom([]rune("aAkK\u212Aä.")), 0, 3, -1)
		pieces := rapid.SliceOfN(text, 2, 4).Draw(t, "pieces")
		anyCase := rapid.Bool().Draw(t, "any case")
		segment := strings.Join(rapid.SliceOfN(text, 0, 4).Draw(t, "segment"), "")
		expression := "^" + strings.ReplaceAll(regexp.QuoteMeta(strings.Join(pieces, "*")), `\*`, ".*") + "$"
		if anyCase {
			expression = "(?i)" + expression
		}
		var spelled strings.Builder
		got := MatchGlob(pieces, segment, anyCase, &spelled)
		if got != regexp.MustCompile(expression).MatchString(segment) {
			t.Fatalf("matches: %t", got)
		}
		if got && (!MatchGlob(pieces, spelled.String(), false, nil) || string(AppendFolded(nil, segment)) != string(AppendFolded(nil, spelled.String()))) {
			t.Fatalf("spelled %q", spelled.String())
		}
	})
}

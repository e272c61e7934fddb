package pathmatch

import (
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// If one pattern covers another, it matches every path that the other matches.
func TestCoveringPatternMatchesCoveredPaths(t *testing.T) {
	t.Parallel()
	segments := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "*", "**", "{x}"}), 0, 4)
	claims := 0
	rapid.Check(t, func(t *rapid.T) {
		pattern := func(label string) *pathPattern {
			list := segments.Draw(t, label)
			seen := false
			for i := range list {
				if list[i] == "{x}" && seen {
					list[i] = "*"
				}
				seen = seen || list[i] == "{x}"
			}
			p, err := parsePathPattern("/" + strings.Join(list, "/"))
			if err != nil {
				t.Fatal(err)
			}
			return p
		}
		p := pattern("p")
		other := pattern("other")
		if !p.covers(other) {
			return
		}
		claims++
		path := "/" + strings.Join(rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c"}), 0, 5).Draw(t, "path"), "/")
		if kept := new(Captures); other.match(path, kept) && !p.match(path, kept) {
			t.Fatalf("%+v covers %+v, but not for %s", p, other, path)
		}
	})
	if claims == 0 {
		t.Error("no pattern that covers another")
	}
}

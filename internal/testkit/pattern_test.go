package testkit

import "testing"

func TestRunPatterns(t *testing.T) {
	for _, c := range []struct {
		pattern, name string
		selected      bool
		narrowed      string
	}{
		{"", "TestA", false, "^TestA$"},
		{"A|B", "TestA", true, "^TestA$"},
		{"A", "TestA/x.y", false, `^TestA$/^x\.y$`},
		{"A/", "TestA/x", true, "^TestA$/^x$"},
		{"A/x y", "TestA/x_y", true, "^TestA$/^x_y$"},
		{"A|B/x", "TestA/x", false, "^TestA$/^x$"},
		{"A/x|B/y|A/z", "TestA", true, "^TestA$/x|^TestA$/z"},
		{"(A|B)/(x|y)", "TestA", true, "^TestA$/(x|y)"},
		{`[A/(]/x\|y`, "TestA", true, `^TestA$/x\|y`},
	} {
		if got := selects(c.pattern, c.name); got != c.selected {
			t.Errorf("selects(%q, %q) = %t", c.pattern, c.name, got)
		}
		if got := narrowPattern(c.pattern, c.name); got != c.narrowed {
			t.Errorf("narrowPattern(%q, %q) = %q, want %q", c.pattern, c.name, got, c.narrowed)
		}
	}
}

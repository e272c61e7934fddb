package token

import (
	"strings"
	"testing"
)

func TestContains(t *testing.T) {
	long := strings.Repeat("x", 300)
	list := NewList([]string{"a", ""}, []string{long})
	for token, want := range map[string]bool{"a": true, long: true, "": false, "A": false, long[1:]: false} {
		if got := list.Contains(new(Hash(token))); got != want {
			t.Errorf("%.10q: got %v", token, got)
		}
	}
}

package policy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy/internal/textindex"
)

// longScope returns a scope with the given patterns, and with one of each kind for each of 2,000 teams.
func longScope(patterns ...string) *Scope {
	for i := range 2000 {
		team := fmt.Sprint("team", i)
		patterns = append(patterns, team, "inline:"+team+"-*", "envoy:*."+team, "redis:"+team+":*")
	}
	return testkit.Value(NewScope(patterns...))
}

func TestLongScopeTriesOnlyThePatternThatFits(t *testing.T) {
	t.Parallel()
	scope := longScope()
	for text, kind := range map[string]*globs{
		"team1999":       &scope.policies,
		"team1999-login": &scope.inline,
		"edge.team1999":  &scope.domains,
		"team1999:user":  &scope.redis,
	} {
		if !kind.match(text) {
			t.Errorf("the scope lacks %s", text)
		}
		var room textindex.Room[[]string]
		if tried := len(kind.Candidates(&room, text)); tried != 1 {
			t.Errorf("%d patterns are tried for %s", tried, text)
		}
	}
}

func TestOtherPatternsDoNotChangeWhatAPatternMatches(t *testing.T) {
	t.Parallel()
	pieces := []string{"", "a", "A", "/", "é", "É", "\xc3", "\xa9", "\xff", "*"}
	var texts []string
	for _, first := range pieces {
		for _, second := range pieces {
			for _, third := range pieces {
				texts = append(texts, first+second+third)
			}
		}
	}
	others := strings.Fields("redis:1 redis:2* redis:*3 redis:4*4 redis:5 redis:6 redis:7 redis:8")
	for _, pattern := range texts[1:] { // the first is empty
		alone := testkit.Value(NewScope(redisPrefix + pattern))
		amongOthers := testkit.Value(NewScope(append(others, redisPrefix+pattern)...))
		if !amongOthers.redis.IsIndexed() {
			t.Fatal("the scope is too short for an index")
		}
		for _, key := range texts {
			if got, want := amongOthers.HasRedisKey(key), alone.HasRedisKey(key); got != want {
				t.Fatalf("%q has %q: got %v, want %v", pattern, key, got, want)
			}
		}
	}
}

func TestRefusalNamesTheStartOfALongScope(t *testing.T) {
	t.Parallel()
	got := longScope("shop").Check("bank").Error()
	if !strings.Contains(got, "which is shop, team0, ") || !strings.HasSuffix(got, "team2 and 7991 more") {
		t.Errorf("got %.300s", got)
	}
}

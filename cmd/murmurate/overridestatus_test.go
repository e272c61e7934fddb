package main

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestOverrideListMarksALimitWithoutChecks(t *testing.T) {
	t.Parallel()
	const abandoned = `{"policy":"inline:old","fingerprint":"fp:1","blocked":true,"in_force":true,"idle_ms":90500,"abandoned":true,"warnings":["it is silent"]}`
	const configured = `{"policy":"api","fingerprint":"fp:2","blocked":true,"in_force":true}`
	var list overrideList
	testkit.Must(t, json.Unmarshal([]byte(`{"overrides":[`+configured+`,`+abandoned+`,`+abandoned+`]}`), &list))
	var text strings.Builder
	list.text(&text)

	for _, want := range []string{`CREATED +NO CHECK FOR +NOTE`, `api .* yes `, `inline:old .* unused .* 1m30s `, `\n\nunused: it is silent\nfix: `} {
		if !regexp.MustCompile(want).MatchString(text.String()) {
			t.Errorf("want %s in:\n%s", want, text.String())
		}
	}
}

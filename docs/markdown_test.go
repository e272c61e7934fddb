package docs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeBlock     = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan      = regexp.MustCompile("``.*?``|`[^`]*`")
	heading       = regexp.MustCompile(`(?m)^#{1,6} +(.*\S)`)
	punctuation   = regexp.MustCompile(`[^\pL\pN _-]`)
	inlineLink    = regexp.MustCompile(`\]\(([^)\s]*)[^)]*\)`)
	referenceLink = regexp.MustCompile(`\]\[([^\]]+)\]`)
	definition    = regexp.MustCompile(`(?m)^\[([^\]]+)\]: +(\S+)`)
)

// links returns the targets of a page's links and images. An undefined label has an empty target.
func links(page string) (targets []string) {
	prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(page, ""), "code")
	for _, m := range inlineLink.FindAllStringSubmatch(prose, -1) {
		targets = append(targets, m[1])
	}
	defined := make(map[string]bool)
	for _, m := range definition.FindAllStringSubmatch(prose, -1) {
		defined[strings.ToLower(m[1])] = true
		targets = append(targets, m[2])
	}
	for _, m := range referenceLink.FindAllStringSubmatch(prose, -1) {
		if !defined[strings.ToLower(m[1])] {
			targets = append(targets, "")
		}
	}
	return targets
}

// anchors returns the anchors that GitHub gives to a page's headings.
func anchors(page string) (all []string) {
	for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		title := punctuation.ReplaceAllString(inlineLink.ReplaceAllString(m[1], ""), "")
		base := strings.ToLower(strings.ReplaceAll(title, " ", "-"))
		anchor := base
		for n := 1; slices.Contains(all, anchor); n++ {
			anchor = fmt.Sprintf("%s-%d", base, n)
		}
		all = append(all, anchor)
	}
	return all
}

func TestMarkdown(t *testing.T) {
	const page = "# From 0.2\n## A key's `max_keys`\n```sh\n# comment [a](fenced)\n```\n## From 0.2\n## [Title](one)\n" +
		"`f[T](x)` [two\nlines](two#part) ![image](three \"title\") [a][Known] [b][unknown]\n\n[known]: four\n"
	if got, want := anchors(page), []string{"from-02", "a-keys-max_keys", "from-02-1", "title"}; !slices.Equal(got, want) {
		t.Errorf("anchors: got %q, want %q", got, want)
	}
	if got, want := links(page), []string{"one", "two#part", "three", "four", ""}; !slices.Equal(got, want) {
		t.Errorf("links: got %q, want %q", got, want)
	}
}

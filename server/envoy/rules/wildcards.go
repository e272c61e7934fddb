package rules

import (
	"bytes"
	"strings"
)

// wildcards is a radix tree of the composite keys in one list that contain a *. A search follows
// only the branches that the text fits, so its cost does not grow with the size of the list.
//
// Each tree stands for the start of a pattern: the text and stars on the way from the root.
type wildcards struct {
	// text leads here from the parent. It is empty in the root and directly after a *.
	text string
	// children continue with more text. firsts[i] is the first byte of children[i].text.
	children []*wildcards
	firsts   string
	// star continues with a * that more text follows.
	star *wildcards
	// closed is the descriptor whose pattern ends here, and open the one that adds a final *.
	closed, open *node
}

// add inserts the pattern of n.
func (w *wildcards) add(pattern string, n *node) {
	for {
		text, rest, starred := strings.Cut(pattern, "*")
		w = w.extend(text)
		pattern = strings.TrimLeft(rest, "*")
		switch {
		case !starred:
			w.closed = earlier(w.closed, n)
			return
		case pattern == "":
			w.open = earlier(w.open, n)
			return
		case w.star == nil:
			w.star = new(wildcards)
		}
		w = w.star
	}
}

// extend returns the tree that text leads to, and creates it if necessary.
func (w *wildcards) extend(text string) *wildcards {
	for text != "" {
		i := strings.IndexByte(w.firsts, text[0])
		if i < 0 {
			leaf := &wildcards{text: text}
			w.children = append(w.children, leaf)
			w.firsts += text[:1]
			return leaf
		}
		child := w.children[i]
		common := 1
		for common < min(len(text), len(child.text)) && text[common] == child.text[common] {
			common++
		}
		if common < len(child.text) {
			child.text = child.text[common:]
			w.children[i] = &wildcards{text: text[:common], children: []*wildcards{child}, firsts: child.text[:1]}
		}
		w = w.children[i]
		text = text[common:]
	}
	return w
}

// earlier returns the descriptor that comes first in the configuration. Either may be nil.
func earlier(a, b *node) *node {
	if a == nil || (b != nil && b.order < a.order) {
		return b
	}
	return a
}

// match returns the first descriptor whose pattern matches text, or nil.
func (w *wildcards) match(text []byte) *node {
	return w.matchStart(text, make(map[*wildcards]bool))
}

// matchStart matches the patterns below w from the start of text.
//
// A search first reaches each * at the earliest possible position, which leaves the most room for
// the rest of the pattern. It therefore notes the * in tried and never enters it again.
func (w *wildcards) matchStart(text []byte, tried map[*wildcards]bool) (found *node) {
	for {
		found = earlier(found, w.open)
		if len(text) == 0 {
			return earlier(found, w.closed)
		}
		if w.star != nil && !tried[w.star] {
			tried[w.star] = true
			found = earlier(found, w.star.matchAnywhere(text, tried))
		}
		i := strings.IndexByte(w.firsts, text[0])
		if i < 0 {
			return found
		}
		var ok bool
		w = w.children[i]
		text, ok = bytes.CutPrefix(text, []byte(w.text))
		if !ok {
			return found
		}
	}
}

// matchAnywhere matches the patterns below a * from every position in text.
func (w *wildcards) matchAnywhere(text []byte, tried map[*wildcards]bool) (found *node) {
	if only := w.children[0]; len(w.children) == 1 {
		first := bytes.Index(text, []byte(only.text))
		if first < 0 {
			return nil
		}
		text = text[first:]
		if only.children == nil && only.closed == nil {
			return w.matchStart(text, tried) // a * follows, so later occurrences add nothing
		}
	}
	for i, b := range text {
		if strings.IndexByte(w.firsts, b) >= 0 {
			found = earlier(found, w.matchStart(text[i:], tried))
		}
	}
	return found
}

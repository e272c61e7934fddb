package policy

import "strings"

// Nearest returns the candidate with the smallest edit distance to name, ignoring letter
// case. It returns "" if that distance exceeds a third of the name's length; one edit is
// always allowed in a name of two or more letters.
func Nearest(name string, candidates []string) string {
	best := ""
	bestDistance := max(len(name)/3, min(len(name)-1, 1)) + 1
	folded := strings.ToLower(name)
	for _, c := range candidates {
		if max(len(name)-len(c), len(c)-len(name)) >= bestDistance {
			continue // cannot be closer; this also bounds the work for a very long name
		}
		if d := editDistance(folded, strings.ToLower(c)); d < bestDistance {
			best = c
			bestDistance = d
		}
	}
	return best
}

// editDistance returns the optimal string alignment distance: the number of insertions,
// deletions, substitutions and swaps of adjacent bytes that turn a into b.
func editDistance(a, b string) int {
	before := make([]int, len(b)+1)
	last := make([]int, len(b)+1)
	row := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		spare := before
		before = last
		last = row
		row = spare
	}
	return last[len(b)]
}

package main

import (
	"errors"
	"slices"
	"strings"
)

// roundsPerStart is even, so that each side of a comparison goes first equally often.
const roundsPerStart = 4

// overStarts measures g with new servers for each start. Rounds on the same servers are not
// independent, so a figure gets one value from each start. A single start keeps its rounds.
func (l *lab) overStarts(g group) (figures, error) {
	all := make(figures)
	for start := range l.starts {
		l.figures = make(figures)
		l.lastStart = start == l.starts-1
		err := errors.Join(g.measure(l), l.ctx.Err())
		l.stopAll()
		if err != nil || l.starts == 1 {
			return l.figures, err
		}
		all.addStart(l.figures)
	}
	return all, nil
}

// addStart adds the median of each figure of one start. Counts are summed, and timelines are kept whole.
func (f figures) addStart(start figures) {
	for name, s := range start {
		endsIn := func(suffixes ...string) bool {
			return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
		}
		switch {
		case endsIn(checks, refusals, shares, overloadLost, overloadStandby):
			f[name] = series{f[name].sum() + s.sum()}
		case endsIn(overloadMemory, overloadRates):
			f[name] = s
		default:
			f.add(name, s.median())
		}
	}
}

package tokenusage

import "slices"

// usage returns the counts of o as a tree of kinds. It is empty if o has neither input nor output.
func (o *object) usage() Usage {
	counts, cache := o.readFormats()
	_, hasInput := counts[Input]
	_, hasOutput := counts[Output]
	if !hasInput && !hasOutput {
		return nil
	}

	if o.excludesCache(counts, cache) {
		counts[Input] += counts[cachedInput] + counts[cacheWrite]
	}
	counts[audioInput] = max(counts[audioInput]-counts[cachedAudio], 0)
	counts[imageInput] = max(counts[imageInput]-counts[cachedImages], 0)

	total, hasTotal := counts[Tokens]
	switch {
	case hasTotal && hasInput:
		// Embeddings have no output count, and some compatible APIs leave reasoning out of theirs.
		counts[Output] = max(counts[Output], total-counts[Input])
	case hasTotal:
		counts[Input] = max(total-counts[Output], 0)
	}

	u := make(Usage)
	if hasInput || hasTotal {
		u.copyWithin(Input, counts)
	}
	if hasOutput || hasTotal {
		u.copyWithin(Output, counts)
	}
	if slices.ContainsFunc(toolFields, o.names) || counts[webSearches]+counts[webFetches] > 0 {
		for _, tool := range tools {
			u[tool] = counts[tool]
		}
	}
	return u
}

// readFormats returns the counts that any format finds in o, and the rule for the cache counts among them.
func (o *object) readFormats() (counts map[string]int64, cache cacheRule) {
	counts = make(map[string]int64)
	for i := range formats {
		f := &formats[i]
		if !o.fits(f) {
			continue
		}
		for name, spelled := range f.counts {
			count, found := o.count(spelled)
			if !found {
				continue
			}
			counts[name] = max(counts[name], count)
			if name == cachedInput || name == cacheWrite {
				cache = max(cache, f.cache)
			}
			if _, hasOutput := counts[Output]; name == Input && f.omitsZeros && !hasOutput {
				counts[Output] = 0
			}
		}
	}
	return counts, cache
}

// fits reports whether f applies to o.
func (o *object) fits(f *format) bool {
	for _, path := range f.requires {
		if !o.has(path) {
			return false
		}
	}
	return !slices.ContainsFunc(f.lacks, o.has)
}

// excludesCache reports whether the input in counts leaves out the tokens that were read from the cache
// or written to it.
func (o *object) excludesCache(counts map[string]int64, rule cacheRule) bool {
	input := counts[Input]
	cache := counts[cachedInput] + counts[cacheWrite]
	onlyInTotal := counts[Tokens] - input - counts[Output]
	totalAddsCache := onlyInTotal == cache && onlyInTotal != counts[reasoning]

	switch rule {
	case cacheExcluded:
		translated := slices.ContainsFunc(translatedFields, o.has)
		return !translated || cache > input || totalAddsCache
	case cacheVaries:
		// Some providers count a token both as written and as read, so the sum of the two proves nothing.
		return max(counts[cachedInput], counts[cacheWrite]) > input || totalAddsCache
	default:
		return false
	}
}

// copyWithin sets kind, and the kinds that it includes, to their values in counts.
func (u Usage) copyWithin(kind string, counts map[string]int64) {
	if kind != uncachedInput {
		u[kind] = counts[kind]
	}
	for _, child := range children[kind] {
		u.copyWithin(child, counts)
	}
}

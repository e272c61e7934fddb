package tokenusage

import "slices"

// The kinds of usage. Each is also the name of a cost.
const (
	Tokens = "tokens"
	Input  = "input_tokens"
	Output = "output_tokens"

	cachedInput   = "cached_input_tokens"
	uncachedInput = "uncached_input_tokens"
	cacheWrite    = "cache_write_tokens"
	cacheWrite1h  = "cache_write_1h_tokens"
	cacheWrite12h = "cache_write_12h_tokens"
	audioInput    = "audio_input_tokens"
	imageInput    = "image_input_tokens"
	reasoning     = "reasoning_tokens"
	audioOutput   = "audio_output_tokens"
	imageOutput   = "image_output_tokens"
	webSearches   = "web_search_requests"
	webFetches    = "web_fetch_requests"
)

// children lists the kinds that each kind includes. If their counts overlap, as cached and audio tokens
// can, the tokens belong to the earlier one.
var children = map[string][]string{
	Tokens:        {Input, Output},
	Input:         {cachedInput, uncachedInput},
	uncachedInput: {cacheWrite, audioInput, imageInput},
	cacheWrite:    {cacheWrite1h, cacheWrite12h},
	Output:        {reasoning, audioOutput, imageOutput},
}

// tools are the kinds that are not tokens.
var tools = []string{webSearches, webFetches}

var parents = func() map[string]string {
	all := make(map[string]string)
	for parent, kinds := range children {
		for _, kind := range kinds {
			all[kind] = parent
		}
	}
	return all
}()

// IsKind reports whether a usage object can give the named cost.
func IsKind(name string) bool {
	return IsWithin(name, Tokens) || slices.Contains(tools, name)
}

// IsWithin reports whether name is kind, or one of the kinds that it includes.
func IsWithin(name, kind string) bool {
	return Nearest(name, func(other string) bool { return other == kind }) != ""
}

// Nearest returns the first of name, its parent and so on for which match is true, or "".
func Nearest(name string, match func(kind string) bool) string {
	for name != "" && !match(name) {
		name = parents[name]
	}
	return name
}

// Usage holds the count of each kind that a provider has reported, except Tokens and the uncached input,
// which follow from the others. If it has Input or Output, it has the other kinds within that too.
type Usage map[string]int64

// Count returns the count of a kind, or estimate if it was not reported.
func (u Usage) Count(kind string, estimate int64) int64 {
	if kind == Tokens {
		return u.completeTotal(u[Input]+u[Output], estimate)
	}
	if input, reported := u[Input]; reported && kind == uncachedInput {
		return max(input-u[cachedInput], 0)
	}
	if count, reported := u[kind]; reported {
		return count
	}
	return estimate
}

// completeTotal returns known, a count of Tokens. If the input or the output is missing from it, it is
// only a lower bound, so nothing of the estimate is refunded.
func (u Usage) completeTotal(known, estimate int64) int64 {
	_, hasInput := u[Input]
	_, hasOutput := u[Output]
	if hasInput && hasOutput {
		return known
	}
	return max(known, estimate)
}

// Split returns the units to price for each reported kind. A token goes to the narrowest kind that is
// priced. If there is none, it goes to Input or Output. estimate is the check's estimate of Tokens.
func (u Usage) Split(priced func(kind string) bool, estimate int64) map[string]int64 {
	units := make(map[string]int64)
	for _, tool := range tools {
		if count, reported := u[tool]; reported {
			units[tool] = count
		}
	}
	for _, side := range children[Tokens] {
		if _, reported := u[side]; !reported {
			continue
		}
		rest := u[side] - u.assign(units, side, u[side], priced)
		if priced(Tokens) {
			units[Tokens] += rest
		} else {
			units[side] += rest
		}
	}
	units[Tokens] = u.completeTotal(units[Tokens], estimate)
	return units
}

// assign gives at most available tokens to the priced kinds within kind, and returns how many it gave.
func (u Usage) assign(units map[string]int64, kind string, available int64, priced func(string) bool) int64 {
	count := min(u.Count(kind, 0), available)
	if kind == uncachedInput && !priced(kind) {
		// Cached tokens without a price of their own may still be priced as audio or images.
		count = available
	}
	rest := count
	for _, child := range children[kind] {
		rest -= u.assign(units, child, rest, priced)
	}
	if !priced(kind) {
		units[kind] = 0 // replaces the check's estimate
		return count - rest
	}
	units[kind] = rest
	return count
}

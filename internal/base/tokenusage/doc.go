// Package tokenusage reads the usage objects of OpenAI and Anthropic.
//
// The providers disagree on what a total includes: OpenAI's input count has the cached tokens in it,
// and Anthropic's does not. [Parse] turns both into one tree of kinds, in which each count includes
// those beneath it. A limit is charged a whole count ([Usage.Count]). For prices, [Usage.Split] gives
// each token to exactly one kind.
package tokenusage

// Package tokenusage reads the usage objects of model providers and their SDKs. formats.go lists them.
//
// Applications do not need this package, and its names can change in any release.
//
// The providers disagree on what a total includes: OpenAI's input count has the cached tokens in it,
// and Anthropic's does not. [Parse] turns each object into one tree of kinds, in which each count includes
// those beneath it. A limit is charged a whole count ([Usage.Count]). For prices, [Usage.Split] gives
// each token to exactly one kind. [Merged] joins the objects of a stream before they are parsed.
package tokenusage

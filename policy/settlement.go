package policy

import "encoding/json"

// Settlement says what a call to a model's provider has really used. Each field is optional.
type Settlement struct {
	// Usage is the provider's usage object as it came, from OpenAI's Chat Completions or Responses, or
	// from Anthropic's Messages.
	Usage json.RawMessage
	// Model selects the prices, in place of the name that the check gave. A date at its end need not
	// be in the name of the set. If the policy has no set for it, the prices of the check apply.
	Model string
	// Costs has further named costs and amounts. They replace those of the same name from Usage.
	Costs Costs
	// SkipUnpriced makes the node log and leave out the costs that are unknown or have no price, instead
	// of refusing the settlement. It is for callers that cannot correct them, such as middleware.
	SkipUnpriced bool
}

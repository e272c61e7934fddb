package tokenusage

// format says where one API or SDK has its counts. Gateways mix the fields of several formats and fill
// only some, so an object is read in all formats at once, and the largest value of each count applies.
//
// A path joins the names of nested fields with dots. Case and underscores do not matter, because each
// SDK respells the names for its language. An element of a list is named by one of its listLabels.
type format struct {
	// name is shown to users. It is empty for a variant of the format before it.
	name string
	// counts has the spellings of each count. A spelling is a path, or a sum of paths.
	counts spellings
	// included lists the counts that are a part of another one, and have no price of their own.
	included []string
	// cache says whether the input count includes the cache counts of this format.
	cache cacheRule
	// omitsZeros is set if an absent output count is 0, and not unknown.
	omitsZeros bool
	// The format applies only to objects that have all paths in requires, and none in lacks.
	requires, lacks []string
}

type spellings map[string][]string

// cacheRule says whether an input count includes the tokens that were read from a cache or written to it.
// In an object that mixes formats, the highest rule applies.
type cacheRule int

const (
	cacheIncluded cacheRule = iota
	cacheVaries             // some versions of the SDK pass on the input count of any provider as it is
	cacheExcluded
)

// These counts are not kinds. They say how many of the audio and image tokens are also cached ones.
const (
	cachedAudio  = "cached audio"
	cachedImages = "cached images"
)

// listLabels are the fields that say what an element of a list counts.
var listLabels = []string{"modality", "ttl", "type"}

var formats = []format{
	{
		name: "OpenAI",
		counts: spellings{
			Tokens:        {"total_tokens"},
			Input:         {"prompt_tokens", "input_tokens"},
			cachedInput:   inputDetails("cached_tokens"),
			cachedAudio:   inputDetails("cached_tokens_details.audio_tokens"),
			cachedImages:  inputDetails("cached_tokens_details.image_tokens"),
			cacheWrite:    inputDetails("cache_write_tokens"),
			cacheWrite12h: inputDetails("cache_write_tokens_details.ttl_12h_tokens"),
			audioInput:    inputDetails("audio_tokens"),
			imageInput:    inputDetails("image_tokens"),
			Output:        {"completion_tokens", "output_tokens"},
			reasoning:     outputDetails("reasoning_tokens"),
			audioOutput:   outputDetails("audio_tokens"),
			imageOutput:   outputDetails("image_tokens"),
		},
		included: append(
			inputDetails("text_tokens", "cached_tokens_details.text_tokens", "cache_write_tokens_details.ttl_30m_tokens"),
			outputDetails("text_tokens", "accepted_prediction_tokens", "rejected_prediction_tokens")...),
	},
	{
		// All output of OpenAI's Images API is an image, unless the object divides it.
		requires: []string{"input_tokens_details.text_tokens", "input_tokens_details.image_tokens"},
		lacks:    []string{"output_tokens_details", "completion_tokens"},
		counts:   spellings{imageOutput: {"output_tokens"}},
	},
	{
		// Providers that imitate OpenAI, such as DeepSeek, Mistral and OpenRouter, add these fields.
		counts:   spellings{cachedInput: {"cached_tokens", "prompt_cache_hit_tokens", "num_cached_tokens"}},
		included: append(inputDetails("video_tokens"), "prompt_cache_miss_tokens"),
	},
	{
		name:  "Anthropic", // see also iterations.go
		cache: cacheExcluded,
		counts: spellings{
			Input:        {"input_tokens"},
			cachedInput:  {"cache_read_input_tokens"},
			cacheWrite:   {"cache_creation_input_tokens", "cache_creation.ephemeral_5m_input_tokens + cache_creation.ephemeral_1h_input_tokens"},
			cacheWrite1h: {"cache_creation.ephemeral_1h_input_tokens"},
			Output:       {"output_tokens"},
			reasoning:    {"output_tokens_details.thinking_tokens"},
			webSearches:  {"server_tool_use.web_search_requests"},
			webFetches:   {"server_tool_use.web_fetch_requests"},
		},
	},
	{
		name:       "Gemini",
		omitsZeros: true,
		counts: spellings{
			Tokens:       {"totalTokenCount"},
			Input:        {"promptTokenCount + toolUsePromptTokenCount"},
			cachedInput:  {"cachedContentTokenCount"},
			cachedAudio:  {geminiCache.sum("AUDIO")},
			cachedImages: {geminiCache.sum("IMAGE", "DOCUMENT")},
			audioInput:   {geminiInput.sum("AUDIO")},
			imageInput:   {geminiInput.sum("IMAGE", "DOCUMENT")}, // pages are billed as images
			Output:       {"candidatesTokenCount + thoughtsTokenCount", "responseTokenCount + thoughtsTokenCount"},
			reasoning:    {"thoughtsTokenCount"},
			audioOutput:  {geminiOutput.sum("AUDIO")},
			imageOutput:  {geminiOutput.sum("IMAGE")},
		},
		included: []string{
			geminiCache.sum("TEXT", "VIDEO"),
			geminiInput.sum("TEXT", "VIDEO"),
			geminiOutput.sum("TEXT"),
			"initialPromptTokenCount",
		},
	},
	{
		// Gemini's Interactions API has the same counts under other names.
		omitsZeros: true,
		counts: spellings{
			Tokens:       {"total_tokens"},
			Input:        {"total_input_tokens + total_tool_use_tokens"},
			cachedInput:  {"total_cached_tokens"},
			cachedAudio:  {interactionCache.sum("audio")},
			cachedImages: {interactionCache.sum("image", "document")},
			audioInput:   {interactionInput.sum("audio")},
			imageInput:   {interactionInput.sum("image", "document")},
			Output:       {"total_output_tokens + total_thought_tokens"},
			reasoning:    {"total_thought_tokens"},
			audioOutput:  {interactionOutput.sum("audio")},
			imageOutput:  {interactionOutput.sum("image")},
			webSearches:  {"grounding_tool_count.google_search.count"},
		},
		included: []string{
			interactionCache.sum("text", "video"),
			interactionInput.sum("text", "video"),
			interactionOutput.sum("text", "video"),
			"raw_prompt_token", // it is not a part of total_tokens, and has no price
		},
	},
	{
		name:  "Bedrock",
		cache: cacheExcluded,
		counts: spellings{
			Tokens:       {"totalTokens"},
			Input:        {"inputTokens"},
			cachedInput:  {"cacheReadInputTokens", "cacheReadInputTokenCount"},
			cacheWrite:   {"cacheWriteInputTokens", "cacheWriteInputTokenCount", "cacheDetails.5m.inputTokens + cacheDetails.1h.inputTokens"},
			cacheWrite1h: {"cacheDetails.1h.inputTokens"},
			Output:       {"outputTokens"},
		},
	},
	{
		name:  "LangChain", // it puts OpenAI's service tier before some names
		cache: cacheVaries,
		counts: spellings{
			Tokens:      {"total_tokens"},
			Input:       {"input_tokens"},
			cachedInput: under("input_token_details", "cache_read", "priority_cache_read", "flex_cache_read"),
			cacheWrite: append(
				under("input_token_details", "cache_creation", "priority_cache_creation", "flex_cache_creation"),
				"input_token_details.ephemeral_5m_input_tokens + input_token_details.ephemeral_1h_input_tokens"),
			cacheWrite1h: {"input_token_details.ephemeral_1h_input_tokens"},
			audioInput:   {"input_token_details.audio"},
			imageInput:   {"input_token_details.image + input_token_details.document"},
			Output:       {"output_tokens"},
			reasoning:    under("output_token_details", "reasoning", "priority_reasoning", "flex_reasoning"),
			audioOutput:  {"output_token_details.audio"},
			imageOutput:  {"output_token_details.image"},
		},
		included: append(
			under("input_token_details", "text", "video", "priority", "flex"),
			under("output_token_details", "text", "priority", "flex")...),
	},
	{
		name:  "the Vercel AI SDK", // see also rawField
		cache: cacheVaries,
		counts: spellings{
			Tokens:      {"totalTokens"},
			Input:       {"inputTokens", "promptTokens"},
			cachedInput: {"inputTokenDetails.cacheReadTokens", "cachedInputTokens"},
			cacheWrite:  {"inputTokenDetails.cacheWriteTokens"},
			Output:      {"outputTokens", "completionTokens"},
			reasoning:   {"outputTokenDetails.reasoningTokens", "reasoningTokens"},
		},
		included: []string{"inputTokenDetails.noCacheTokens", "outputTokenDetails.textTokens"},
	},
}

// The Vercel AI SDK keeps the provider's own object in rawField. Only that one has the rawKinds,
// and Anthropic's iterations.
const rawField = "raw"

var rawKinds = []string{cacheWrite1h, cacheWrite12h, audioInput, imageInput, audioOutput, imageOutput, webSearches, webFetches}

// translatedFields show that a gateway has translated an object to OpenAI's form. It may have kept
// Anthropic's cache counts beside an input count that includes them.
var translatedFields = []string{"prompt_tokens", "input_tokens_details"}

// toolFields show, even if they are null, that an object would count the tools if any had run.
var toolFields = []string{"server_tool_use", "cache_read_input_tokens", "grounding_tool_count"}

// responseFields are where a whole response has its usage object.
var responseFields = []string{"usage", "usageMetadata", "usage_metadata"}

// OpenAI's objects of details, in Chat Completions, in Responses, and in the audio APIs.
var (
	openAIInput  = []string{"prompt_tokens_details", "input_tokens_details", "input_token_details"}
	openAIOutput = []string{"completion_tokens_details", "output_tokens_details", "output_token_details"}
)

// Gemini's lists of counts by modality. Embeddings and the Live API have names of their own.
var (
	geminiInput  = byModality{"tokenCount", []string{"promptTokensDetails", "promptTokenDetails", "toolUsePromptTokensDetails"}}
	geminiCache  = byModality{"tokenCount", []string{"cacheTokensDetails"}}
	geminiOutput = byModality{"tokenCount", []string{"candidatesTokensDetails", "responseTokensDetails"}}

	interactionInput  = byModality{"tokens", []string{"input_tokens_by_modality", "tool_use_tokens_by_modality"}}
	interactionCache  = byModality{"tokens", []string{"cached_tokens_by_modality"}}
	interactionOutput = byModality{"tokens", []string{"output_tokens_by_modality"}}
)

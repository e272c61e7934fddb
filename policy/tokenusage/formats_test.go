package tokenusage

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// formatSamples differ from samples only in their spelling, so they need no test of Split.
var formatSamples = []sample{
	{
		"a merged stream that began with a compaction",
		`{"input_tokens":10,"cache_creation_input_tokens":500,"output_tokens":5,"iterations":[
		{"type":"compaction","input_tokens":1,"cache_creation_input_tokens":500,"output_tokens":20},
		{"type":"message","input_tokens":10,"cache_creation_input_tokens":0,"output_tokens":5}]}`,
		Usage{Input: 511, cacheWrite: 500, Output: 25},
	},
	{
		"cached tokens at the top",
		`{"prompt_tokens":100,"completion_tokens":5,"cached_tokens":60}`,
		Usage{Input: 100, cachedInput: 60, Output: 5},
	},
	{
		"DeepSeek",
		`{"prompt_tokens":100,"completion_tokens":5,"prompt_cache_hit_tokens":60,"prompt_cache_miss_tokens":40}`,
		Usage{Input: 100, cachedInput: 60, Output: 5},
	},
	{
		"Mistral",
		`{"prompt_tokens":100,"completion_tokens":5,"num_cached_tokens":60}`,
		Usage{Input: 100, cachedInput: 60, Output: 5},
	},
	{
		"images",
		`{"input_tokens":30,"output_tokens":400,"total_tokens":430,"input_tokens_details":{"text_tokens":10,"image_tokens":20}}`,
		Usage{Input: 30, imageInput: 20, Output: 400, imageOutput: 400},
	},
	{
		"images with text",
		`{"input_tokens":30,"output_tokens":400,"input_tokens_details":{"text_tokens":30,"image_tokens":0},
		"output_tokens_details":{"text_tokens":50,"image_tokens":350}}`,
		Usage{Input: 30, Output: 400, imageOutput: 350},
	},
	{
		"Gemini",
		`{"promptTokenCount":100,"toolUsePromptTokenCount":7,"cachedContentTokenCount":60,"candidatesTokenCount":5,"thoughtsTokenCount":20,
		"promptTokensDetails":[{"modality":"AUDIO","tokenCount":70},{"modality":"IMAGE","tokenCount":10},{"modality":"DOCUMENT","tokenCount":15},{"modality":"TEXT","tokenCount":5}],
		"cacheTokensDetails":[{"modality":"AUDIO","tokenCount":50},{"modality":"DOCUMENT","tokenCount":10}],
		"candidatesTokensDetails":[{"modality":"IMAGE","tokenCount":4}],"totalTokenCount":132}`,
		Usage{Input: 107, cachedInput: 60, audioInput: 20, imageInput: 15, Output: 25, reasoning: 20, imageOutput: 4},
	},
	{
		"Gemini Live in Python",
		`{"prompt_token_count":9,"response_token_count":5,"thoughts_token_count":null,"response_tokens_details":[{"modality":"AUDIO","token_count":5}]}`,
		Usage{Input: 9, Output: 5, audioOutput: 5},
	},
	{
		"Gemini Interactions",
		`{"total_input_tokens":9000,"total_output_tokens":600,"total_thought_tokens":400,"total_tokens":10000}`,
		Usage{Input: 9000, Output: 1000, reasoning: 400},
	},
	{
		"Gemini Interactions with a cache and tools",
		`{"total_input_tokens":100,"total_tool_use_tokens":7,"total_cached_tokens":60,"total_output_tokens":5,"total_thought_tokens":20,
		"input_tokens_by_modality":[{"modality":"audio","tokens":70},{"modality":"document","tokens":25},{"modality":"text","tokens":5}],
		"tool_use_tokens_by_modality":[{"modality":"image","tokens":7}],
		"cached_tokens_by_modality":[{"modality":"audio","tokens":50},{"modality":"document","tokens":10}],
		"output_tokens_by_modality":[{"modality":"image","tokens":4},{"modality":"text","tokens":1}],
		"grounding_tool_count":[{"type":"google_maps","count":9},{"type":"google_search","count":3}],"raw_prompt_token":300,"total_tokens":132}`,
		Usage{Input: 107, cachedInput: 60, audioInput: 20, imageInput: 22, Output: 25, reasoning: 20, imageOutput: 4, webSearches: 3},
	},
	{
		"Gemini Interactions in camel case, without a total",
		`{"totalInputTokens":9,"totalToolUseTokens":null,"totalOutputTokens":5,"totalThoughtTokens":2}`,
		Usage{Input: 9, Output: 7, reasoning: 2},
	},
	{
		"Bedrock",
		`{"inputTokens":100,"cacheReadInputTokens":60,"cacheReadInputTokenCount":60,"cacheWriteInputTokens":30,"outputTokens":5,"totalTokens":195,
		"cacheDetails":[{"ttl":"1h","inputTokens":8},{"ttl":"5m","inputTokens":22}]}`,
		Usage{Input: 190, cachedInput: 60, cacheWrite: 30, cacheWrite1h: 8, Output: 5},
	},
	{
		"Bedrock in Go",
		`{"InputTokens":40,"CacheReadInputTokens":60,"CacheDetails":null,"OutputTokens":5}`,
		Usage{Input: 100, cachedInput: 60, Output: 5},
	},
	{
		"LangChain",
		`{"input_tokens":100,"output_tokens":50,"total_tokens":150,"input_token_details":{"cache_read":60,"cache_creation":10,"audio":20},
		"output_token_details":{"audio":30,"reasoning":15}}`,
		Usage{Input: 100, cachedInput: 60, cacheWrite: 10, audioInput: 20, Output: 50, audioOutput: 30, reasoning: 15},
	},
	{
		"LangChain with lifetimes",
		`{"input_tokens":100,"input_token_details":{"cache_creation":0,"ephemeral_5m_input_tokens":22,"ephemeral_1h_input_tokens":8}}`,
		Usage{Input: 100, cacheWrite: 30, cacheWrite1h: 8},
	},
	{
		"LangChain with a tier",
		`{"input_tokens":100,"output_tokens":5,"input_token_details":{"flex":40,"flex_cache_read":60}}`,
		Usage{Input: 100, cachedInput: 60, Output: 5},
	},
	{
		"LangChain with the cache only in the total",
		`{"input_tokens":70,"output_tokens":5,"total_tokens":105,"input_token_details":{"cache_read":30}}`,
		Usage{Input: 100, cachedInput: 30, Output: 5},
	},
	{
		"AI SDK 4",
		`{"promptTokens":9,"completionTokens":5,"totalTokens":14}`,
		Usage{Input: 9, Output: 5},
	},
	{
		"AI SDK 5 with OpenAI",
		`{"inputTokens":100,"outputTokens":5,"totalTokens":105,"cachedInputTokens":60,"reasoningTokens":2}`,
		Usage{Input: 100, cachedInput: 60, Output: 5, reasoning: 2},
	},
	{
		"AI SDK 5 with Anthropic",
		`{"inputTokens":40,"outputTokens":5,"totalTokens":45,"cachedInputTokens":60}`,
		Usage{Input: 100, cachedInput: 60, Output: 5},
	},
	{
		"AI SDK 6",
		`{"inputTokens":100,"inputTokenDetails":{"noCacheTokens":10,"cacheReadTokens":60,"cacheWriteTokens":30},"cachedInputTokens":60,
		"outputTokens":5,"outputTokenDetails":{"textTokens":3,"reasoningTokens":2},"totalTokens":105,
		"raw":{"input_tokens":10,"cache_creation":{"ephemeral_1h_input_tokens":8},"server_tool_use":{"web_search_requests":1}}}`,
		Usage{Input: 100, cachedInput: 60, Output: 5, cacheWrite: 30, cacheWrite1h: 8, reasoning: 2, webSearches: 1},
	},
}

func mustParse(t *testing.T, text string) Report {
	t.Helper()
	report, err := Parse("usage", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestGeminiOmitsAnOutputOfZero(t *testing.T) {
	if got := mustParse(t, `{"promptTokenCount":8}`).Usage.Count(Output, 1000); got != 0 {
		t.Errorf("got %d output tokens", got)
	}
}

func TestIterationsOfOtherModels(t *testing.T) {
	report := mustParse(t, `{"input_tokens":30,"output_tokens":3,"iterations":[
		{"type":"message","model":"silent","input_tokens":900,"output_tokens":0},
		{"type":"message","model":"declined","input_tokens":100,"cache_read_input_tokens":50,"output_tokens":7},
		{"type":"message","model":"last","input_tokens":10,"output_tokens":1},
		{"type":"advisor_message","model":"advisor","input_tokens":200,"output_tokens":8},
		{"type":"new","input_tokens":1},
		{"type":"fallback_message","model":"last","input_tokens":20,"output_tokens":2}]}`)
	got := summarize(report)
	if want := "33 [iterations.message iterations.new] declined=157 advisor=208"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestIterationsInTheVercelSDK(t *testing.T) {
	const (
		counts     = `"inputTokens":1000,"outputTokens":100,"totalTokens":1100`
		rawCounts  = `"input_tokens":1000,"output_tokens":100`
		message    = `{"type":"message","input_tokens":1000,"output_tokens":100}`
		advised    = `"iterations":[` + message + `,{"type":"advisor_message","model":"advisor","input_tokens":8000,"output_tokens":900}]`
		compaction = `"iterations":[{"type":"compaction","input_tokens":500,"cache_read_input_tokens":30,"output_tokens":50},` + message + `]`
	)
	for name, test := range map[string]struct{ fields, want string }{
		"an advisor":             {counts + `,"raw":{` + rawCounts + `,` + advised + `}`, "1100 [] advisor=8900"},
		"no counts in raw":       {counts + `,"raw":{` + advised + `}`, "1100 [] advisor=8900"},
		"iterations given twice": {counts + `,` + advised + `,"raw":{` + rawCounts + `,` + advised + `}`, "1100 [] advisor=8900"},
		"a compaction left out":  {counts + `,"raw":{` + rawCounts + `,` + compaction + `}`, "1680 []"},
		"a compaction included":  {`"inputTokens":1500,"outputTokens":150,"raw":{` + rawCounts + `,` + compaction + `}`, "1680 []"},
		"an unknown type":        {counts + `,"raw":{"iterations":[{"type":"new","input_tokens":1}]}`, "1100 [raw.iterations.new]"},
	} {
		if got := summarize(mustParse(t, "{"+test.fields+"}")); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

// summarize returns the tokens of a report, its unread fields, and the tokens of each other model.
func summarize(report Report) string {
	parts := []string{fmt.Sprint(report.Usage.Count(Tokens, 0), report.Unread)}
	for _, call := range report.Others {
		parts = append(parts, fmt.Sprintf("%s=%d", call.Model, call.Usage.Count(Tokens, 0)))
	}
	return strings.Join(parts, " ")
}

func TestUnreadCounts(t *testing.T) {
	report := mustParse(t, `{"prompt_tokens":9,"citation_tokens":4,"unused_tokens":0,"queue_time":3,"tokens_per_second":7.5,
		"input_token_details":{"smell":2},"promptTokensDetails":[{"modality":"TASTE","tokenCount":1}]}`)
	want := []string{"citation_tokens", "input_token_details.smell", "promptTokensDetails.TASTE.tokenCount"}
	if !slices.Equal(report.Unread, want) {
		t.Errorf("got %q, want %q", report.Unread, want)
	}

	report = mustParse(t, `{"prompt_tokens":9,"`+strings.Repeat("token", 1000)+`":[`+strings.Repeat("1,", 1000)+`1]}`)
	if len(report.Unread) != maxUnread || len(report.Unread[0]) != maxNameRunes {
		t.Errorf("not bounded: %.100q", report.Unread)
	}
}

func TestMerged(t *testing.T) {
	var merged Merged
	for _, text := range []string{
		`{"a":5,"b":5,"c":5,"details":{"a":5,"b":5},"list":[1]}`,
		`null`,
		`{"a":0,"b":null,"c":3,"d":0,"details":{"a":0,"c":1},"list":[2]}`,
	} {
		event, _ := Decode("usage", []byte(text))
		merged = merged.With(event)
	}
	if got, want := string(merged.JSON()), `{"a":5,"b":5,"c":3,"d":0,"details":{"a":5,"b":5,"c":1},"list":[2]}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

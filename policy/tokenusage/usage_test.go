package tokenusage

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// sample has the counts of an object, without those that are 0.
type sample struct {
	name, text string
	want       Usage
}

var samples = []sample{
	{
		"chat completions",
		`{"prompt_tokens":100,"completion_tokens":50,"total_tokens":150,
		"prompt_tokens_details":{"cached_tokens":60,"audio_tokens":70,"image_tokens":5,"cache_write_tokens":10},
		"completion_tokens_details":{"reasoning_tokens":20,"audio_tokens":10,"rejected_prediction_tokens":3}}`,
		Usage{Input: 100, cachedInput: 60, audioInput: 70, imageInput: 5, cacheWrite: 10, Output: 50, reasoning: 20, audioOutput: 10},
	},
	{
		"responses",
		`{"input_tokens":100,"output_tokens":50,"total_tokens":150,"output_tokens_details":{"reasoning_tokens":20},
		"input_tokens_details":{"cached_tokens":60,"cache_write_tokens":30,"cache_write_tokens_details":{"ttl_12h_tokens":8,"ttl_30m_tokens":22}}}`,
		Usage{Input: 100, cachedInput: 60, cacheWrite: 30, cacheWrite12h: 8, Output: 50, reasoning: 20},
	},
	{"embeddings", `{"prompt_tokens":8,"total_tokens":8}`, Usage{Input: 8}},
	{
		"realtime",
		`{"input_tokens":100,"output_tokens":9,"input_token_details":{"cached_tokens":40,"audio_tokens":50,"cached_tokens_details":{"audio_tokens":30}}}`,
		Usage{Input: 100, cachedInput: 40, audioInput: 20, Output: 9},
	},
	{
		"messages",
		`{"input_tokens":10,"cache_read_input_tokens":60,"cache_creation_input_tokens":30,"output_tokens":50,"service_tier":"standard",
		"cache_creation":{"ephemeral_5m_input_tokens":22,"ephemeral_1h_input_tokens":8},
		"output_tokens_details":{"thinking_tokens":20},"server_tool_use":{"web_search_requests":2}}`,
		Usage{Input: 100, cachedInput: 60, cacheWrite: 30, cacheWrite1h: 8, Output: 50, reasoning: 20, webSearches: 2},
	},
	{
		"compaction",
		`{"input_tokens":10,"output_tokens":5,"iterations":[{"type":"message","input_tokens":10,"output_tokens":5},
		{"type":"compaction","input_tokens":100,"cache_read_input_tokens":1000,"output_tokens":20}]}`,
		Usage{Input: 1110, cachedInput: 1000, Output: 25},
	},
	{
		"nulls and unknown fields",
		`{"input_tokens":7.0,"output_tokens":1e3,"cache_read_input_tokens":null,"cache_creation":null,"new":[{"a":-0.5}]}`,
		Usage{Input: 7, Output: 1000},
	},
	{
		"both forms from a gateway",
		`{"prompt_tokens":100,"input_tokens":0,"completion_tokens":5,"prompt_tokens_details":{"cached_tokens":60},"cache_read_input_tokens":60}`,
		Usage{Input: 100, cachedInput: 60, Output: 5},
	},
	{
		"reasoning only in the total",
		`{"prompt_tokens":10,"completion_tokens":5,"total_tokens":45,"completion_tokens_details":{"reasoning_tokens":30}}`,
		Usage{Input: 10, Output: 35, reasoning: 30},
	},
}

func TestParse(t *testing.T) {
	for _, s := range slices.Concat(samples, formatSamples) {
		report, err := Parse("usage", []byte(s.text))
		got := report.Usage
		maps.DeleteFunc(got, func(_ string, count int64) bool { return count == 0 })
		if err != nil || !maps.Equal(got, s.want) || len(report.Unread)+len(report.Others) > 0 {
			t.Errorf("%s: got %v, %v; want %v", s.name, report, err, s.want)
		}
	}
}

func TestParseErrors(t *testing.T) {
	for text, want := range map[string]string{
		`{}`: "usage: has none of",
		`{"billed_units":{"input_tokens":5},"cached_tokens":1}`: "usage: has none of the input and output counts of a known format (OpenAI, Anthropic, Gemini, Bedrock, LangChain, the Vercel AI SDK)",
		`{"usageMetadata":{}}`:                                  "usage: is a whole response: give only the value of its field usageMetadata",
		`{"promptTokenCount":-1}`:                               "usage.promptTokenCount: must be a whole number",
		`{"input_tokens":1,"iterations":[{"input_tokens":-1}]}`: "usage.iterations[0].input_tokens: must be",

		`{"usage":{"input_tokens":5}}`:            "usage: is a whole response",
		`{"input_tokens":5,}`:                     "usage: is not valid JSON at byte 19",
		`[5]`:                                     "usage: must be a JSON object",
		`{"input_tokens":"5"}`:                    "usage.input_tokens: must be a whole number",
		`{"input_tokens":1e19}`:                   "usage.input_tokens: must be a whole number",
		`{"input_tokens":1e15,"output_tokens":1}`: "usage: must have at most",
		`{"input_tokens":5,"input_tokens_details":{"cached_tokens":0.5}}`: "usage.input_tokens_details.cached_tokens:",
	} {
		if _, err := Parse("usage", []byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestSplitHasEachTokenOnceWhateverIsPriced(t *testing.T) {
	kinds := append(slices.Sorted(maps.Keys(parents)), Tokens)
	for _, s := range samples {
		report, _ := Parse("usage", []byte(s.text))
		u := report.Usage
		for chosen := range 1 << len(kinds) {
			priced := func(kind string) bool { return chosen>>slices.Index(kinds, kind)&1 == 1 }
			units := u.Split(priced, 1e9)
			var sum int64
			for _, kind := range kinds {
				mayHaveUnits := priced(kind) || (parents[kind] == Tokens && !priced(Tokens))
				if units[kind] < 0 || (units[kind] > 0 && !mayHaveUnits) {
					t.Fatalf("%s, prices %b: %s has %d", s.name, chosen, kind, units[kind])
				}
				sum += units[kind]
			}
			if want := s.want[Input] + s.want[Output]; sum != want {
				t.Fatalf("%s, prices %b: %v has %d tokens, want %d", s.name, chosen, units, sum, want)
			}
		}
	}
}

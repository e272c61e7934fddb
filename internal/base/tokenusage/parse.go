package tokenusage

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"strings"

	"github.com/murmurate/murmurate/limiter"
)

// Error says what is wrong with a usage object.
type Error struct {
	// Field is "usage", or a path that begins with it.
	Field  string
	Detail string
}

func (e *Error) Error() string { return e.Field + ": " + e.Detail }

// Anthropic's names for the tokens that its input_tokens leaves out.
const (
	anthropicCacheRead  = "cache_read_input_tokens"
	anthropicCacheWrite = "cache_creation_input_tokens"
)

// detailFields lists where the APIs have each kind within Input and Output. The names in the singular,
// such as input_token_details, are those of OpenAI's audio APIs.
var detailFields = []struct {
	kind  string
	paths []string
}{
	{cachedInput, append(inputDetail("cached_tokens"), anthropicCacheRead)},
	{cacheWrite, append(inputDetail("cache_write_tokens"), anthropicCacheWrite)},
	{cacheWrite1h, []string{"cache_creation.ephemeral_1h_input_tokens"}},
	{cacheWrite12h, inputDetail("cache_write_tokens_details.ttl_12h_tokens")},
	{audioInput, inputDetail("audio_tokens")},
	{imageInput, inputDetail("image_tokens")},
	{reasoning, append(outputDetail("reasoning_tokens"), "output_tokens_details.thinking_tokens")},
	{audioOutput, outputDetail("audio_tokens")},
	{imageOutput, outputDetail("image_tokens")},
}

func inputDetail(name string) []string {
	return []string{"prompt_tokens_details." + name, "input_tokens_details." + name, "input_token_details." + name}
}

func outputDetail(name string) []string {
	return []string{"completion_tokens_details." + name, "output_tokens_details." + name, "output_token_details." + name}
}

// Parse reads a usage object, and ignores the fields that it does not know. It returns nil if text is
// empty or null.
func Parse(text []byte) (Usage, *Error) {
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, nil
	}
	top := object{path: "usage"}
	err := json.Unmarshal(text, &top.fields)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, &Error{top.path, fmt.Sprintf("is not valid JSON at byte %d: %v", syntax.Offset, syntax)}
	}
	if err != nil {
		return nil, &Error{top.path, `must be a JSON object, such as {"input_tokens": 700, "output_tokens": 200}`}
	}
	if top.fields == nil {
		return nil, nil
	}
	u := top.tokens()
	switch {
	case top.err != nil:
		return nil, top.err
	case len(u) == 0 && top.has("usage"):
		return nil, &Error{top.path, "is a whole response: give only the value of its field usage"}
	case len(u) == 0:
		return nil, &Error{top.path, "has none of prompt_tokens, completion_tokens, input_tokens and output_tokens: " +
			"give the usage object of an OpenAI or Anthropic response, or give costs instead"}
	}
	top.addCompactions(u)

	// Anthropic omits server_tool_use if no tool ran. OpenAI's usage never says whether one did.
	if top.has("server_tool_use") || top.has(anthropicCacheRead) {
		for _, tool := range tools {
			u[tool], _ = top.count("server_tool_use." + tool)
		}
	}
	top.checkSum(u)
	if top.err != nil {
		return nil, top.err
	}
	return u, nil
}

// object reads counts from a JSON object, and keeps the first error.
type object struct {
	path   string
	fields map[string]any
	err    *Error
}

// tokens returns the token counts of o.
func (o *object) tokens() Usage {
	u := o.details()
	input, hasInput := o.count("prompt_tokens", "input_tokens")
	output, hasOutput := o.count("completion_tokens", "output_tokens")
	if cache := u[cachedInput] + u[cacheWrite]; o.excludesCache(input, cache) {
		input += cache
	}
	switch total, hasTotal := o.count("total_tokens"); {
	case hasTotal && hasInput:
		// Embeddings have no output count, and some compatible APIs leave reasoning out of theirs.
		output = max(output, total-input)
		hasOutput = true
	case hasTotal && hasOutput:
		input = max(total-output, 0)
		hasInput = true
	}
	u[Input] = input
	u[Output] = output
	maps.DeleteFunc(u, func(kind string, _ int64) bool {
		if IsWithin(kind, Input) {
			return !hasInput
		}
		return !hasOutput
	})
	return u
}

// details returns the counts of the kinds within Input and Output.
func (o *object) details() Usage {
	u := make(Usage)
	for _, f := range detailFields {
		u[f.kind], _ = o.count(f.paths...)
	}
	shortWrites, _ := o.count("cache_creation.ephemeral_5m_input_tokens")
	u[cacheWrite] = max(u[cacheWrite], shortWrites+u[cacheWrite1h])

	// Only the Realtime API says how many of the audio and image tokens are also cached ones.
	cachedAudio, _ := o.count("input_token_details.cached_tokens_details.audio_tokens")
	cachedImages, _ := o.count("input_token_details.cached_tokens_details.image_tokens")
	u[audioInput] = max(u[audioInput]-cachedAudio, 0)
	u[imageInput] = max(u[imageInput]-cachedImages, 0)
	return u
}

// excludesCache reports whether input, the input count of o, leaves out the tokens that were read from
// the cache or written to it.
func (o *object) excludesCache(input, cache int64) bool {
	if !o.has(anthropicCacheRead) && !o.has(anthropicCacheWrite) && !o.has("cache_creation") {
		return false
	}
	// A gateway that translates to OpenAI's form may keep Anthropic's fields beside a count that
	// includes them.
	translated := o.fields["prompt_tokens"] != nil || o.fields["input_tokens_details"] != nil
	return !translated || cache > input
}

// addCompactions adds the tokens that Anthropic has used to summarize a long context. It lists them
// only under iterations, and leaves them out of the totals.
func (o *object) addCompactions(u Usage) {
	iterations, _ := o.fields["iterations"].([]any)
	for i, element := range iterations {
		fields, _ := element.(map[string]any)
		if o.err != nil || fields["type"] != "compaction" {
			continue
		}
		iteration := object{path: fmt.Sprintf("%s.iterations[%d]", o.path, i), fields: fields}
		extra := iteration.tokens()
		for kind := range u {
			u[kind] += extra[kind]
		}
		o.err = iteration.err
		o.checkSum(u) // at each step, so that the sums cannot overflow
	}
}

// checkSum fails if a count of u, or their total, is too large to be a cost.
func (o *object) checkSum(u Usage) {
	largest := u[Input] + u[Output]
	for _, count := range u {
		largest = max(largest, count)
	}
	if largest > limiter.MaxCount {
		o.fail(o.path, fmt.Sprintf("must have at most %d tokens in all", int64(limiter.MaxCount)))
	}
}

// has reports whether o has the field, even if it is null.
func (o *object) has(name string) bool {
	_, found := o.fields[name]
	return found
}

// count returns the largest number at any of the dotted paths, which are spellings of one count. Some
// gateways write several of them, and fill only one.
func (o *object) count(paths ...string) (count int64, found bool) {
	for _, path := range paths {
		var value any = o.fields
		for name := range strings.SplitSeq(path, ".") {
			fields, _ := value.(map[string]any)
			value = fields[name]
		}
		if value == nil {
			continue
		}
		// A float64 holds every whole number up to limiter.MaxCount exactly.
		number, isNumber := value.(float64)
		if !isNumber || number < 0 || number > limiter.MaxCount || number != math.Trunc(number) {
			o.fail(o.path+"."+path, fmt.Sprintf("must be a whole number from 0 to %d, without quotes, or null", int64(limiter.MaxCount)))
			continue
		}
		count = max(count, int64(number))
		found = true
	}
	return count, found
}

func (o *object) fail(field, detail string) {
	if o.err == nil {
		o.err = &Error{field, detail}
	}
}

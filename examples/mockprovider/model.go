package main

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"time"
)

// thinkingTokens is what the model spends on reasoning, if a call asks for that.
const thinkingTokens = 20

// call has the fields of all three APIs.
type call struct {
	Model                string
	System, Instructions content
	Messages, Input      content
	MaxTokens            int    `json:"max_tokens"`
	MaxCompletionTokens  int    `json:"max_completion_tokens"`
	MaxOutputTokens      int    `json:"max_output_tokens"`
	ReasoningEffort      string `json:"reasoning_effort"`
	Reasoning            struct{ Effort string }
	Stream               bool
	StreamOptions        struct {
		IncludeUsage bool `json:"include_usage"`
	} `json:"stream_options"`
}

// content is a list of messages or of text blocks. In JSON it may also be a string.
type content []struct {
	Role, Text   string
	Content      content
	CacheControl object `json:"cache_control"`
}

func (c *content) UnmarshalJSON(data []byte) error {
	if data[0] == '"' {
		*c = make(content, 1)
		return json.Unmarshal(data, &(*c)[0].Text)
	}
	type list content // without this method
	return json.Unmarshal(data, (*list)(c))
}

func (c content) words() []string {
	var words []string
	for _, part := range c {
		words = append(words, strings.Fields(part.Text)...)
		words = append(words, part.Content.words()...)
	}
	return words
}

// completion is the answer of a model that repeats its prompt. Each word is one token.
type completion struct {
	call      call
	model     string // with a date, as providers name the model that answered
	system    []string
	prompt    []string
	output    []string
	reasoning int
}

// complete answers the call in r. If that is invalid, it responds and returns nil.
func complete(w http.ResponseWriter, r *http.Request) *completion {
	var asked call
	err := json.NewDecoder(r.Body).Decode(&asked)
	c := &completion{call: asked, model: asked.Model}
	if c.model == "auto" {
		c.model = "small"
	}
	c.model += "-2026-08-01"

	c.system = append(asked.System.words(), asked.Instructions.words()...)
	for _, message := range append(asked.Messages, asked.Input...) {
		words := content{message}.words()
		if message.Role == "system" {
			c.system = append(c.system, words...)
		} else {
			c.prompt = append(c.prompt, words...)
		}
	}
	if err != nil || len(c.prompt) == 0 {
		sendJSON(w, http.StatusBadRequest, object{"error": object{"message": "send messages with text as their content"}})
		return nil
	}

	if asked.ReasoningEffort != "" || asked.Reasoning.Effort != "" {
		c.reasoning = thinkingTokens
	}
	c.output = c.prompt
	if limit := cmp.Or(asked.MaxOutputTokens, asked.MaxCompletionTokens, asked.MaxTokens); limit > 0 {
		c.reasoning = min(c.reasoning, limit)
		c.output = c.output[:min(len(c.output), limit-c.reasoning)]
	}
	return c
}

func (c *completion) inputTokens() int  { return len(c.system) + len(c.prompt) }
func (c *completion) outputTokens() int { return len(c.output) + c.reasoning }
func (c *completion) text() string      { return strings.Join(c.output, " ") + " " }

// generate calls send for each token of the output, within at most a second.
func (c *completion) generate(send func(token string)) {
	for _, word := range c.output {
		send(word + " ")
		time.Sleep(min(50*time.Millisecond, time.Second/time.Duration(len(c.output))))
	}
}

// promptCache holds the latest system prompt of one API.
type promptCache struct {
	mu     sync.Mutex
	latest string
}

// use returns how many tokens of a system prompt are read from the cache, and how many are written to it.
func (p *promptCache) use(system []string) (read, written int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	text := strings.Join(system, " ")
	if text == p.latest {
		return len(system), 0
	}
	p.latest = text
	return 0, len(system)
}

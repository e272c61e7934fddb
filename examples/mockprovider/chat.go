package main

import (
	"fmt"
	"net/http"
	"time"
)

// chatAPI answers in the format of OpenAI's Chat Completions. Its totals include their details.
type chatAPI struct{ cache promptCache }

func (a *chatAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := complete(w, r)
	if c == nil {
		return
	}
	cached, _ := a.cache.use(c.system)
	usage := object{
		"prompt_tokens":             c.inputTokens(),
		"prompt_tokens_details":     object{"cached_tokens": cached, "audio_tokens": 0},
		"completion_tokens":         c.outputTokens(),
		"completion_tokens_details": object{"reasoning_tokens": c.reasoning, "audio_tokens": 0},
		"total_tokens":              c.inputTokens() + c.outputTokens(),
	}
	body := object{"id": "chatcmpl-1", "object": "chat.completion", "created": time.Now().Unix(), "model": c.model, "usage": usage}
	if !c.call.Stream {
		message := object{"role": "assistant", "content": c.text()}
		body["choices"] = []object{{"index": 0, "message": message, "finish_reason": "stop"}}
		sendJSON(w, http.StatusOK, body)
		return
	}

	body["object"] = "chat.completion.chunk"
	body["usage"] = nil
	c.generate(func(token string) {
		body["choices"] = []object{{"index": 0, "delta": object{"role": "assistant", "content": token}}}
		sendEvent(w, body)
	})
	body["choices"] = []object{{"index": 0, "delta": object{}, "finish_reason": "stop"}}
	sendEvent(w, body)
	if c.call.StreamOptions.IncludeUsage {
		body["choices"] = []object{}
		body["usage"] = usage
		sendEvent(w, body)
	}
	_, _ = fmt.Fprint(w, "data: [DONE]\n\n")
}

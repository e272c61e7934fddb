package main

import "net/http"

// messagesAPI answers in the format of Anthropic's Messages. Its input_tokens leave out the
// tokens of the cache, which it uses only if the system prompt asks for that.
type messagesAPI struct{ cache promptCache }

func (a *messagesAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := complete(w, r)
	if c == nil {
		return
	}
	var read, written int
	if system := c.call.System; len(system) > 0 && system[len(system)-1].CacheControl != nil {
		read, written = a.cache.use(c.system)
	}
	usage := object{
		"input_tokens":                c.inputTokens() - read - written,
		"cache_read_input_tokens":     read,
		"cache_creation_input_tokens": written,
		"cache_creation":              object{"ephemeral_5m_input_tokens": written, "ephemeral_1h_input_tokens": 0},
		"output_tokens":               c.outputTokens(),
		"server_tool_use":             nil,
		"service_tier":                "standard",
	}
	message := object{"type": "message", "id": "msg_1", "role": "assistant", "model": c.model, "content": []object{}, "usage": usage}
	if !c.call.Stream {
		message["content"] = []object{{"type": "text", "text": c.text()}}
		message["stop_reason"] = "end_turn"
		sendJSON(w, http.StatusOK, message)
		return
	}

	// The first event has the input, and message_delta the output.
	usage["output_tokens"] = 1
	sendEvent(w, object{"type": "message_start", "message": message})
	sendEvent(w, object{"type": "content_block_start", "index": 0, "content_block": object{"type": "text", "text": ""}})
	c.generate(func(token string) {
		sendEvent(w, object{"type": "content_block_delta", "index": 0, "delta": object{"type": "text_delta", "text": token}})
	})
	sendEvent(w, object{"type": "content_block_stop", "index": 0})
	usage = object{"input_tokens": nil, "cache_read_input_tokens": nil, "output_tokens": c.outputTokens()}
	sendEvent(w, object{"type": "message_delta", "delta": object{"stop_reason": "end_turn"}, "usage": usage})
	sendEvent(w, object{"type": "message_stop"})
}

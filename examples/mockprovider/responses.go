package main

import (
	"net/http"
	"time"
)

// responsesAPI answers in the format of OpenAI's Responses. Its totals include their details.
type responsesAPI struct{ cache promptCache }

func (a *responsesAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := complete(w, r)
	if c == nil {
		return
	}
	cached, _ := a.cache.use(c.system)
	usage := object{
		"input_tokens":          c.inputTokens(),
		"input_tokens_details":  object{"cached_tokens": cached, "cache_write_tokens": 0},
		"output_tokens":         c.outputTokens(),
		"output_tokens_details": object{"reasoning_tokens": c.reasoning},
		"total_tokens":          c.inputTokens() + c.outputTokens(),
	}
	created := time.Now().Unix()
	response := func(status string, output []object, usage object) object {
		return object{"id": "resp_1", "object": "response", "created_at": created, "model": c.model, "status": status, "output": output, "usage": usage}
	}
	part := outputText(c.text())
	item := outputMessage("completed", []object{part})
	completed := response("completed", []object{item}, usage)
	if !c.call.Stream {
		sendJSON(w, http.StatusOK, completed)
		return
	}

	sequence := 0
	send := func(name string, event object) {
		event["type"] = "response." + name
		event["sequence_number"] = sequence
		sequence++
		sendEvent(w, event)
	}
	sendPart := func(name, field string, value any) {
		send(name, object{"item_id": item["id"], "output_index": 0, "content_index": 0, field: value})
	}
	send("created", object{"response": response("in_progress", []object{}, nil)})
	send("output_item.added", object{"output_index": 0, "item": outputMessage("in_progress", []object{})})
	sendPart("content_part.added", "part", outputText(""))
	c.generate(func(token string) { sendPart("output_text.delta", "delta", token) })
	sendPart("output_text.done", "text", c.text())
	sendPart("content_part.done", "part", part)
	send("output_item.done", object{"output_index": 0, "item": item})
	send("completed", object{"response": completed})
}

func outputMessage(status string, parts []object) object {
	return object{"type": "message", "id": "msg_1", "role": "assistant", "status": status, "content": parts}
}

func outputText(text string) object {
	return object{"type": "output_text", "text": text, "annotations": []object{}}
}

// LLM streams completions from a provider, and charges each team's budget for the tokens that
// the provider reports. See docs/guides/llm-budgets.md.
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"strings"
	"time"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/examples/internal/demo"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/policy"
)

const (
	maxTokens      = 1000
	maxPromptBytes = 100 << 10
)

var provider = &http.Client{Timeout: 5 * time.Minute}

func main() {
	nodes := demo.Nodes()
	limits, err := client.New(client.Options{Addresses: nodes, FailureMode: client.FailClosed})
	if err != nil {
		log.Fatal(err)
	}
	limit := httpapi.Middleware(limits, httpapi.ByHeader("X-Team"),
		httpapi.WithAttributes(func(r *http.Request, name string) string {
			return map[string]string{"team": r.Header.Get("X-Team"), "model": r.URL.Query().Get("model")}[name]
		}),
		httpapi.WithCosts(func(r *http.Request) policy.Costs {
			return policy.Costs{"input_tokens": max(r.ContentLength, 0) / 4, "output_tokens": maxTokens}
		}),
		httpapi.WithReportedCosts())
	mux := http.NewServeMux()
	mux.Handle("POST /chat", limit(http.HandlerFunc(chat)))

	if err := demo.Serve(http.MaxBytesHandler(mux, maxPromptBytes), limits.Close); err != nil {
		log.Fatal(err)
	}
}

func chat(w http.ResponseWriter, r *http.Request) {
	ctx := context.WithoutCancel(r.Context()) // read on if the caller leaves
	stream, err := complete(ctx, r.URL.Query().Get("model"), r.Body)
	if err != nil {
		_ = httpapi.ReportCosts(ctx, policy.Costs{"input_tokens": 0, "output_tokens": 0})
		http.Error(w, "no completion", http.StatusBadGateway)
		return
	}
	defer func() { _ = stream.Close() }()
	w.Header().Set("Content-Type", "text/event-stream")
	for lines := bufio.NewScanner(stream); lines.Scan(); {
		if costs := usage(lines.Text()); costs != nil {
			_ = httpapi.ReportCosts(ctx, costs)
		}
		_, _ = fmt.Fprintln(w, lines.Text())
		_ = http.NewResponseController(w).Flush()
	}
}

// complete starts a completion and returns its server-sent events.
func complete(ctx context.Context, model string, prompt io.Reader) (io.ReadCloser, error) {
	content, err := io.ReadAll(prompt)
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(map[string]any{
		"model":                 model,
		"messages":              []map[string]string{{"role": "user", "content": string(content)}},
		"max_completion_tokens": maxTokens,
		"stream":                true,
		"stream_options":        map[string]bool{"include_usage": true},
	})
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, demo.Provider()+"/v1/chat/completions", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := provider.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		_ = response.Body.Close()
		return nil, fmt.Errorf("the provider answered %s", response.Status)
	}
	return response.Body, nil
}

// usage returns the token counts in a line of the stream, or nil if it has none.
func usage(line string) policy.Costs {
	var chunk struct {
		Usage *struct {
			Input  int64 `json:"prompt_tokens"`
			Output int64 `json:"completion_tokens"`
		}
	}
	if json.Unmarshal([]byte(strings.TrimPrefix(line, "data:")), &chunk) != nil || chunk.Usage == nil {
		return nil
	}
	return policy.Costs{"input_tokens": chunk.Usage.Input, "output_tokens": chunk.Usage.Output}
}

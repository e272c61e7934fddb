// LLM passes the calls of the OpenAI and Anthropic SDKs to a provider, and charges each team's
// budget for the tokens that the provider reports. See docs/guides/llm-budgets.md.
package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"strings"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/policy"
)

const (
	maxTokens    = 1000
	maxBodyBytes = 32 << 20
)

func main() {
	servers := cmp.Or(os.Getenv("MURMURATE_SERVER"), "http://127.0.0.1:7380")
	nodes := strings.Split(servers, ",")
	limits, err := client.New(client.Options{Addresses: nodes})
	if err != nil {
		log.Fatal(err)
	}
	limit := httpapi.Middleware(limits, httpapi.ByHeader("X-Team"),
		httpapi.WithPolicy("llm"),
		httpapi.WithAttributes(func(r *http.Request, name string) string {
			return map[string]string{"team": r.Header.Get("X-Team")}[name]
		}),
		httpapi.WithCosts(func(r *http.Request) policy.Costs {
			return policy.Costs{"input_tokens": int64(len(bodyOf(r))), "output_tokens": maxTokens}
		}),
		httpapi.WithReportedCosts())
	mux := http.NewServeMux()
	for _, path := range []string{openAIPath, anthropicPath} {
		mux.Handle("POST "+path, readBody(limit(chat(path))))
	}

	if err := listenAndServe(mux, limits); err != nil {
		log.Fatal(err)
	}
}

func chat(path string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx := context.WithoutCancel(r.Context()) // read on if the caller leaves
		refund := func() { _ = httpapi.ReportCost(ctx, 0) }

		call, err := restrict(path, bodyOf(r))
		if err != nil {
			refund()
			fail(w, http.StatusBadRequest, err.Error())
			return
		}
		response, err := complete(ctx, path, call)
		if err != nil {
			refund()
			fail(w, http.StatusBadGateway, "the provider did not answer")
			return
		}
		defer func() { _ = response.Body.Close() }()
		if response.StatusCode != http.StatusOK {
			refund()
		}
		relay(ctx, w, response)
	}
}

type bodyKey struct{}

// readBody reads the whole body before next runs, because a chunked body does not declare its size.
func readBody(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
		if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
			fail(w, http.StatusRequestEntityTooLarge, "the body is too large")
			return
		}
		if err != nil {
			fail(w, http.StatusBadRequest, "the body did not arrive whole")
			return
		}
		r = r.WithContext(context.WithValue(r.Context(), bodyKey{}, body))
		r.Body = io.NopCloser(bytes.NewReader(body)) // the middleware reads the model from it
		next.ServeHTTP(w, r)
	}
}

// bodyOf returns what readBody has read.
func bodyOf(r *http.Request) []byte { return r.Context().Value(bodyKey{}).([]byte) }

// fail sends an error in the form that the SDKs show.
func fail(w http.ResponseWriter, status int, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"error": map[string]string{"message": message}})
}

// Plans is an API with a free and a paid plan. See docs/guides/api-plans.md.
package main

import (
	"cmp"
	"io"
	"log"
	"net/http"
	"os"
	"strings"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
)

// accounts stands for your database. It has the attributes of each API key.
var accounts = map[string]map[string]string{
	"key-1": {"customer": "acme", "plan": "free", "billing_day": "1"},
	"key-2": {"customer": "globex", "plan": "pro", "billing_day": "15", "credits_bought": "2"},
}

func main() {
	servers := cmp.Or(os.Getenv("MURMURATE_SERVER"), "http://127.0.0.1:7380")
	nodes := strings.Split(servers, ",")
	limits, err := client.New(client.Options{Addresses: nodes, RetryChecks: true})
	if err != nil {
		log.Fatal(err)
	}
	limit := httpapi.Middleware(limits, httpapi.ByHeader("X-Api-Key"),
		httpapi.WithAttributes(func(r *http.Request, name string) string {
			return accounts[r.Header.Get("X-Api-Key")][name]
		}))
	mux := http.NewServeMux()
	mux.Handle("GET /v1/{resource}", authenticate(limit(http.HandlerFunc(serve))))

	if err := listenAndServe(mux, limits); err != nil {
		log.Fatal(err)
	}
}

func authenticate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if accounts[r.Header.Get("X-Api-Key")] == nil {
			http.Error(w, "unknown API key", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func serve(w http.ResponseWriter, _ *http.Request) {
	_, _ = io.WriteString(w, "ok\n")
}

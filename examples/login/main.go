// Login limits failed logins, and bans clients that probe for secrets.
// See docs/guides/abuse.md#logins.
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

func main() {
	servers := cmp.Or(os.Getenv("MURMURATE_SERVER"), "http://127.0.0.1:7380")
	nodes := strings.Split(servers, ",")
	limits, err := client.New(client.Options{Addresses: nodes})
	if err != nil {
		log.Fatal(err)
	}
	address, err := httpapi.NewClientAddress(httpapi.ClientAddressOptions{})
	if err != nil {
		log.Fatal(err)
	}
	limit := httpapi.Middleware(limits, httpapi.ByClientAddress(address),
		httpapi.WithAttributes(func(r *http.Request, name string) string {
			user, _, _ := r.BasicAuth()
			return map[string]string{"user": user}[name]
		}),
		httpapi.WithReportedCosts())
	mux := http.NewServeMux()
	mux.HandleFunc("POST /login", login)
	site := limit(mux)

	if err := listenAndServe(site, limits); err != nil {
		log.Fatal(err)
	}
}

func login(w http.ResponseWriter, r *http.Request) {
	if user, password, _ := r.BasicAuth(); !verify(user, password) {
		http.Error(w, "wrong user or password", http.StatusUnauthorized)
		return
	}
	_ = httpapi.ReportCost(r.Context(), 0) // refund the attempt
	_, _ = io.WriteString(w, "welcome\n")
}

// verify stands for your user database.
func verify(user, password string) bool {
	return strings.ToLower(user) == "demo" && password == "right"
}

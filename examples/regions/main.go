// Regions checks a rate in its own region, and a quota in each customer's home region.
// See docs/guides/recipes.md#limit-across-regions.
package main

import (
	"flag"
	"io"
	"log"
	"net/http"
	"strings"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
)

// homes stands for your database. It has the home region of each customer.
var homes = map[string]string{"acme": "eu", "globex": "us"}

func main() {
	region := flag.String("region", "eu", "this instance's region: eu or us")
	eu := flag.String("eu", "127.0.0.1:7380", "the nodes in eu, separated by commas")
	us := flag.String("us", "127.0.0.1:7390", "the nodes in us, separated by commas")
	flag.Parse()
	clusters := map[string]*client.Client{"eu": connect(*eu), "us": connect(*us)}
	if clusters[*region] == nil {
		log.Fatal("-region must be eu or us")
	}
	app := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok\n") })

	key := httpapi.ByFunc(customer)
	rate := httpapi.Middleware(clusters[*region], key, httpapi.WithPolicy("rate"))
	byHome := make(map[string]http.Handler)
	for home, cluster := range clusters {
		quota := httpapi.Middleware(cluster, key, httpapi.WithPolicy("month"))
		byHome[home] = rate(quota(app))
	}
	site := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		home, known := homes[customer(r)]
		if !known {
			http.Error(w, "unknown customer", http.StatusUnauthorized)
			return
		}
		byHome[home].ServeHTTP(w, r)
	})

	if err := listenAndServe(site, clusters["eu"], clusters["us"]); err != nil {
		log.Fatal(err)
	}
}

// customer stands for your authentication.
func customer(r *http.Request) string { return r.Header.Get("X-Customer") }

func connect(nodes string) *client.Client {
	c, err := client.New(client.Options{Addresses: strings.Split(nodes, ","), RetryChecks: true})
	if err != nil {
		log.Fatal(err)
	}
	return c
}

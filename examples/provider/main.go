// Provider is a worker that calls another API twice, within a limit that all workers share.
// See docs/guides/recipes.md#call-a-provider-within-its-limits.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
)

// providerURL is by default the address that the guide gives to examples/mockprovider.
var providerURL = cmp.Or(os.Getenv("PROVIDER_URL"), "http://127.0.0.1:9000")

func main() {
	servers := cmp.Or(os.Getenv("MURMURATE_SERVER"), "http://127.0.0.1:7380")
	nodes := strings.Split(servers, ",")
	if err := run(context.Background(), nodes); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, nodes []string) error {
	limits, err := client.New(client.Options{Addresses: nodes})
	if err != nil {
		return err
	}
	defer func() { _ = limits.Close(ctx) }()
	provider := &http.Client{Transport: &httpapi.Transport{
		Node:   limits,
		Policy: "provider",
		Key:    func(*http.Request) string { return "account-1" },
	}}

	for range 2 {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, providerURL+"/v1/items", nil)
		if err != nil {
			return err
		}
		response, err := provider.Do(request)
		if err != nil {
			return err
		}
		_ = response.Body.Close()
		fmt.Println(response.Status)
	}
	return nil
}

// Provider is a worker that calls another API twice, within a limit that all workers share.
// See docs/guides/providers.md.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/examples/internal/demo"
	"github.com/murmurate/murmurate/httpapi"
)

func main() {
	if err := run(context.Background(), demo.Nodes()); err != nil {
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
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, demo.Provider()+"/v1/items", nil)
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

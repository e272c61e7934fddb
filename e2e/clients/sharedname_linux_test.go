package clients

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// These programs serve GET /orders behind the limit that the guide's code declares in place of %s.
const (
	goWithGuidesLimit = `package main

import (
	"log"
	"net/http"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
)

func main() {
	limits, err := client.New(client.Options{Addresses: []string{os.Getenv("NODE")}})
	if err != nil {
		log.Fatal(err)
	}
	%s
	http.Handle("GET /orders", limit(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	log.Fatal(http.ListenAndServe(":8080", nil))
}
`
	expressWithGuidesLimit = `import express from 'express';
import { expressMiddleware } from 'murmurate';

%s
const app = express();
app.get('/orders', limit, (req, res) => res.end());
app.listen(Number(process.env.PORT), '127.0.0.1');
`
)

func TestDeployGoAndExpressShareTheGuidesLimit(t *testing.T) {
	harness.Deployment(t)
	_, section, _ := strings.Cut(harness.ReadFile(t, "../../docs/guides/go.md"), "\n### Share a counter between services\n")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```\\s*```js\n(.*?)```").FindStringSubmatch(section)
	if blocks == nil {
		t.Fatal("the guide's section lacks a Go and a JavaScript block")
	}
	node := harness.StartCluster(t, harness.ClusterOptions{Size: 1}).Nodes[0]
	binary := harness.BuildGoSnippet(t, fmt.Sprintf(goWithGuidesLimit, blocks[1]), map[string]string{})
	inGo := harness.StartGoSnippet(t, binary, "NODE="+node.HTTP, "MURMURATE_APPLICATION=shop")
	express := expressCommand(t, "../..", fmt.Sprintf(expressWithGuidesLimit, blocks[2]))
	urls := []string{inGo.URL, serveInlineApp(t, express, node, "")}

	for _, apiKey := range []string{"k1", "k2"} {
		for i := range 12 {
			request := testkit.Value(http.NewRequestWithContext(t.Context(), http.MethodGet, urls[i%2]+"/orders", nil))
			request.Header.Set("X-Api-Key", apiKey)
			response, err := harness.Client.Do(request)
			testkit.Must(t, err)
			response.Body.Close()

			want := http.StatusOK
			if i >= 6 {
				want = http.StatusTooManyRequests
			}
			if response.StatusCode != want {
				t.Errorf("%s, request %d: got %d, want %d", apiKey, i+1, response.StatusCode, want)
			}
		}
	}
	if inGo.Log.String() != "" {
		t.Error("the Go program logs without a reason")
	}
}

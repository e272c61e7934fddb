// Quickstart admits 100 requests a minute from each client address, counted in this process.
//
//	go run ./examples/quickstart
//	curl -i localhost:8080/
package main

import (
	"io"
	"log"
	"net/http"
	"time"

	"github.com/murmurate/murmurate"
)

func main() {
	hello := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "hello\n") })
	http.Handle("GET /", murmurate.Limit("100/min")(hello))

	server := &http.Server{Addr: "127.0.0.1:8080", ReadHeaderTimeout: 5 * time.Second}
	log.Print("serving on ", server.Addr)
	log.Fatal(server.ListenAndServe())
}

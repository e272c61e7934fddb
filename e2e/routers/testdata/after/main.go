// This is the second version of the program that package deploys describes.
// Its argument chooses the router.
package main

import (
	"net/http"
	"os"

	"github.com/murmurate/murmurate/internal/testkit/deploys/service"
)

var limits = service.Client()

func main() {
	routers := map[string]func() http.Handler{"ServeMux": serveMuxShop, "chi": chiShop, "gorilla": gorillaShop}
	service.Serve(traced{routers[os.Args[1]]()})
}

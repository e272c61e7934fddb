// This is the first version of the program that package deploys describes.
// Its argument chooses the router.
package main

import (
	"net/http"
	"os"
	"strings"

	"github.com/go-chi/chi/v5"
	"github.com/gorilla/mux"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit/deploys/service"
)

var limits = service.Client()

func main() {
	routers := map[string]func() http.Handler{"ServeMux": withServeMux, "chi": withChi, "gorilla": withGorilla}
	service.Serve(routers[os.Args[1]]())
}

func withServeMux() http.Handler {
	router := http.NewServeMux()
	router.Handle("POST /login", httpapi.Limit(limits, "2/h")(page()))
	router.Handle("GET /export", httpapi.Limit(limits, "2/h")(page()))
	router.Handle("GET /orders", httpapi.Limit(limits, "2/h")(page()))
	router.Handle("POST /orders", httpapi.Limit(limits, "2/h")(page()))
	admin := http.NewServeMux()
	admin.Handle("GET /admin/users", page())
	admin.Handle("GET /admin/logs", page())
	router.Handle("/admin/", httpapi.Limit(limits, "2/h")(admin))
	return aroundEverything(router)
}

func withChi() http.Handler {
	router := chi.NewRouter()
	router.Use(httpapi.Limit(limits, "1000/h"))
	router.With(httpapi.Limit(limits, "2/h")).Post("/login", page())
	router.With(httpapi.Limit(limits, "2/h")).Get("/export", page())
	router.Group(func(orders chi.Router) {
		orders.Use(httpapi.Limit(limits, "2/h"))
		orders.Get("/orders", page())
		orders.Post("/orders", page())
	})
	router.Route("/admin", func(admin chi.Router) {
		admin.Use(httpapi.Limit(limits, "2/h"))
		admin.Get("/users", page())
		admin.Get("/logs", page())
	})
	return router
}

func withGorilla() http.Handler {
	route := httpapi.WithRoute(gorillaRoute)
	router := mux.NewRouter()
	router.Handle("/login", httpapi.Limit(limits, "2/h", route)(page())).Methods("POST")
	router.Handle("/export", httpapi.Limit(limits, "2/h", route)(page())).Methods("GET")
	router.Handle("/orders", httpapi.Limit(limits, "2/h", route)(page())).Methods("GET")
	router.Handle("/orders", httpapi.Limit(limits, "2/h", route)(page())).Methods("POST")
	admin := router.PathPrefix("/admin").Subrouter()
	admin.Use(httpapi.Limit(limits, "2/h", httpapi.WithName("admin")))
	admin.Handle("/users", page())
	admin.Handle("/logs", page())
	return aroundEverything(router)
}

func gorillaRoute(r *http.Request) string {
	route := mux.CurrentRoute(r)
	methods, _ := route.GetMethods()
	pattern, _ := route.GetPathTemplate()
	return strings.Join(methods, ",") + " " + pattern
}

func aroundEverything(router http.Handler) http.Handler {
	return httpapi.Limit(limits, "1000/h")(router)
}

// page is small enough to be inlined, which puts its caller in the name of the handler.
func page() http.HandlerFunc {
	return func(http.ResponseWriter, *http.Request) {}
}

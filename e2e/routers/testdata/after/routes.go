package main

import (
	"log/slog"
	"net/http"
	"strings"

	"github.com/go-chi/chi/v5"
	"github.com/go-chi/chi/v5/middleware"
	"github.com/gorilla/mux"

	"github.com/murmurate/murmurate/httpapi"
)

func limit(rate string, opts ...httpapi.Option) func(http.Handler) http.Handler {
	return httpapi.Limit(limits, rate, opts...)
}

func serveMuxShop() http.Handler {
	router := http.NewServeMux()
	router.Handle("GET /search", limit("2/h")(render()))
	admin := http.NewServeMux()
	admin.Handle("GET /admin/logs", render())
	admin.Handle("GET /admin/users", render())
	admin.Handle("POST /admin/users/{id}", render())
	router.Handle("/admin/", traced{limit("2/h")(traced{admin})})
	router.Handle("POST /orders", limit("2/h")(render()))
	router.Handle("GET /orders", limit("99/day")(limit("3/h")(render())))
	router.Handle("POST /login", traced{limit("2/h")(render())})
	router.Handle("GET /export", limit("2/h")(traced{render()}))
	router.Handle("GET /help", limit("2/h")(render()))
	return limit("1000/h")(traced{router})
}

func chiShop() http.Handler {
	router := chi.NewRouter()
	router.Use(middleware.Recoverer, limit("1000/h"), middleware.GetHead)
	router.With(limit("2/h")).Get("/search", render())
	admin := chi.NewRouter()
	admin.Use(limit("2/h"), middleware.NoCache)
	admin.Get("/logs", render())
	admin.Get("/users", render())
	admin.Post("/users/{id}", render())
	router.Mount("/admin", admin)
	router.With(limit("2/h")).Method("POST", "/orders", render())
	router.With(limit("99/day"), limit("3/h")).Get("/orders", render())
	router.With(middleware.NoCache, limit("2/h")).Post("/login", render())
	router.With(limit("2/h"), middleware.NoCache).Get("/export", render())
	router.With(limit("2/h")).Get("/help", render())
	return router
}

func gorillaShop() http.Handler {
	route := httpapi.WithRoute(gorillaRoute)
	router := mux.NewRouter()
	router.Handle("/search", limit("2/h", route)(render())).Methods("GET")
	admin := router.PathPrefix("/admin").Subrouter()
	admin.Use(limit("2/h", httpapi.WithName("admin")))
	admin.Handle("/logs", render())
	admin.Handle("/users", render())
	admin.Handle("/users/{id}", render())
	router.Handle("/orders", limit("2/h", route)(render())).Methods("POST")
	router.Handle("/orders", limit("99/day", route)(limit("3/h", route)(render()))).Methods("GET")
	router.Handle("/login", traced{limit("2/h", route)(render())}).Methods("POST")
	router.Handle("/export", limit("2/h", route)(traced{render()})).Methods("GET")
	router.Handle("/help", limit("2/h", route)(render())).Methods("GET")
	return limit("1000/h")(traced{router})
}

func gorillaRoute(r *http.Request) string {
	route := mux.CurrentRoute(r)
	methods, _ := route.GetMethods()
	pattern, _ := route.GetPathTemplate()
	return strings.Join(methods, ",") + " " + pattern
}

func render() http.HandlerFunc {
	slog.Debug("creating a page")
	return func(http.ResponseWriter, *http.Request) {}
}

// traced stands for other middleware.
type traced struct{ next http.Handler }

func (t traced) ServeHTTP(w http.ResponseWriter, r *http.Request) { t.next.ServeHTTP(w, r) }

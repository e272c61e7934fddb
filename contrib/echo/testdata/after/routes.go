package main

import (
	"net/http"

	"github.com/labstack/echo/v5"

	murmurateecho "github.com/murmurate/murmurate/contrib/echo"
	"github.com/murmurate/murmurate/httpapi"
)

func newShop(limits httpapi.Checker) http.Handler {
	limit := func(rate string) echo.MiddlewareFunc { return murmurateecho.LimitOn(limits, rate) }
	e := echo.New()
	e.Use(traced, limit("1000/h"))
	e.GET("/search", render, limit("2/h"))
	admin := e.Group("/admin", traced, limit("2/h"))
	admin.GET("/users", render)
	logs := admin.Group("/logs", traced)
	logs.GET("", render)
	logs.GET("/:day", render)
	e.POST("/orders", render, limit("2/h"))
	e.GET("/orders", render, limit("3/h"))
	e.POST("/login", render, traced, limit("2/h"))
	e.GET("/export", render, limit("2/h"), traced)
	e.GET("/help", render, limit("2/h"))
	return e
}

func render(*echo.Context) error { return nil }

func traced(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c *echo.Context) error { return next(c) }
}

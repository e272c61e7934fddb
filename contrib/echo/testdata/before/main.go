// This is the first version of the program that package deploys describes.
package main

import (
	"github.com/labstack/echo/v5"

	murmurateecho "github.com/murmurate/murmurate/contrib/echo"
	"github.com/murmurate/murmurate/internal/testkit/deploys/service"
)

func main() {
	limits := service.Client()
	e := echo.New()
	e.Use(murmurateecho.LimitOn(limits, "1000/h"))
	e.POST("/login", page, murmurateecho.LimitOn(limits, "2/h"))
	e.GET("/export", page, murmurateecho.LimitOn(limits, "2/h"))
	e.GET("/orders", page, murmurateecho.LimitOn(limits, "2/h"))
	e.POST("/orders", page, murmurateecho.LimitOn(limits, "2/h"))
	admin := e.Group("/admin", murmurateecho.LimitOn(limits, "2/h"))
	admin.GET("/users", page)
	admin.GET("/logs", page)
	service.Serve(e)
}

func page(*echo.Context) error { return nil }

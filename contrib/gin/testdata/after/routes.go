package main

import (
	"net/http"

	"github.com/gin-gonic/gin"

	murmurategin "github.com/murmurate/murmurate/contrib/gin"
	"github.com/murmurate/murmurate/httpapi"
)

func newShop(limits httpapi.Checker) http.Handler {
	gin.SetMode(gin.ReleaseMode)
	limit := func(rate string, opts ...httpapi.Option) gin.HandlerFunc {
		return murmurategin.LimitOn(limits, rate, opts...)
	}
	router := gin.New()
	router.Use(gin.Recovery(), limit("1000/h", httpapi.WithName("shop")))
	router.GET("/search", limit("2/h"), render)
	admin := router.Group("/admin", gin.Recovery(), limit("2/h", httpapi.WithName("shop-admin")))
	admin.GET("/logs", render)
	admin.GET("/users", render)
	admin.POST("/users/:id", render)
	router.POST("/orders", limit("2/h"), render)
	router.GET("/orders", limit("3/h"), render)
	router.POST("/login", gin.Recovery(), limit("2/h"), render)
	router.GET("/export", limit("2/h"), gin.Recovery(), render)
	router.GET("/help", limit("2/h"), render)
	return router
}

func render(*gin.Context) {}

// This is the first version of the program that package deploys describes.
package main

import (
	"github.com/gin-gonic/gin"

	murmurategin "github.com/murmurate/murmurate/contrib/gin"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit/deploys/service"
)

func main() {
	gin.SetMode(gin.ReleaseMode)
	limits := service.Client()
	router := gin.New()
	router.Use(murmurategin.LimitOn(limits, "1000/h", httpapi.WithName("shop")))
	router.POST("/login", murmurategin.LimitOn(limits, "2/h"), page)
	router.GET("/export", murmurategin.LimitOn(limits, "2/h"), page)
	router.GET("/orders", murmurategin.LimitOn(limits, "2/h"), page)
	router.POST("/orders", murmurategin.LimitOn(limits, "2/h"), page)
	admin := router.Group("/admin", murmurategin.LimitOn(limits, "2/h", httpapi.WithName("shop-admin")))
	admin.GET("/users", page)
	admin.GET("/logs", page)
	service.Serve(router)
}

func page(*gin.Context) {}

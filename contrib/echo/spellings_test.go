package murmurateecho_test

import (
	"net/http"
	"testing"

	"github.com/labstack/echo/v5"

	"github.com/murmurate/murmurate"
	murmurateecho "github.com/murmurate/murmurate/contrib/echo"
	"github.com/murmurate/murmurate/internal/testkit/spellings"
)

func TestEverySpellingIsChargedAsTheHandlerReadsIt(t *testing.T) {
	t.Parallel()
	spellings.Run(t, func(node *murmurate.Node, ran func(spellings.Seen)) http.Handler {
		e := echo.New()
		e.Use(murmurateecho.Middleware(node, byKey))
		e.Group("/api").POST("/chat", func(c *echo.Context) error {
			var body struct {
				Model string `form:"model" json:"model"`
			}
			if err := c.Bind(&body); err != nil {
				return err
			}
			header := c.Request().Header
			ran(spellings.Seen{User: header.Get("X-User"), Plan: header.Get("X-Plan"), Model: body.Model})
			return nil
		}, murmurateecho.Middleware(node, byKey))
		return e
	})
	spellings.RunLimits(t, func(node *murmurate.Node, ran func(spellings.Seen)) http.Handler {
		e := echo.New()
		e.Use(murmurateecho.LimitOn(node, spellings.Rate))
		e.Group("/api").POST("/chat", func(*echo.Context) error {
			ran(spellings.Seen{})
			return nil
		}, murmurateecho.LimitOn(node, spellings.Rate))
		return e
	})
}

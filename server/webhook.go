package server

import (
	"context"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/server/webhook"
)

type withoutWebhooksKey struct{}

// WithoutWebhooks returns a context with which [Start] makes a server that sends no webhooks.
func WithoutWebhooks(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutWebhooksKey{}, true)
}

// webhookEndpoints returns the webhooks of c.
func (s *Server) webhookEndpoints(c *config.Config) (e webhook.Endpoints, err error) {
	if s.sendsNoWebhooks {
		return e, nil
	}
	e.Policies = make(map[string]webhook.Endpoint, len(c.Policies))
	for i := range c.Policies {
		p := &c.Policies[i]
		e.Policies[p.Name], err = webhookEndpoint(&p.Webhook)
		if err != nil {
			return e, err
		}
	}
	e.Shared, err = webhookEndpoint(&c.Webhook)
	return e, err
}

// webhookEndpoint returns the configured receiver of threshold events, which is zero if there is none.
func webhookEndpoint(c *config.Webhook) (webhook.Endpoint, error) {
	if c.URL == "" {
		return webhook.Endpoint{}, nil
	}
	key, err := c.Key()
	if err != nil {
		return webhook.Endpoint{}, err
	}
	endpoint := webhook.Endpoint{URL: c.URL, SigningKey: key, IncludeKeys: c.IncludeKeys}
	if c.SecondarySecret != "" {
		endpoint.SecondaryKey, err = config.Webhook{Secret: c.SecondarySecret}.Key()
	}
	return endpoint, err
}

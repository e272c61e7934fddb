package client

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

// usagePageTimeout replaces Options.Timeout, which is meant for checks. A sorted or filtered page
// may have to read every key.
const usagePageTimeout = time.Minute

// ListUsage returns one page of what keys have used of a policy's durable limits. To read the whole
// list, call it again with the page's NextCursor until that is empty. It needs an admin token.
//
// It waits for a minute, or for Options.Timeout if that is longer. After [ErrUnavailable] or a
// [*StatusError] of 503, ask for the same page again.
func (c *Client) ListUsage(ctx context.Context, q policy.UsageQuery) (policy.UsagePage, error) {
	response, err := c.doWithin(ctx, usagePageTimeout, http.MethodGet, wire.UsageURL(&q), nil)
	if err != nil {
		return policy.UsagePage{}, err
	}
	if response.Status != http.StatusOK {
		return policy.UsagePage{}, statusError(response).orInput()
	}
	page, err := wire.ParseUsagePage(response.Body)
	if err != nil {
		return policy.UsagePage{}, fmt.Errorf("client: %s: %w", response.Server, err)
	}
	return page, nil
}

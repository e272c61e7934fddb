package httpapi

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

const (
	// defaultGatewayWait is how long a check waits for other nodes if its gateway gives no
	// timeout. The shortest default timeout of a gateway is 20 ms.
	defaultGatewayWait = 15 * time.Millisecond
	// defaultGatewayOwnerWait is how long such a check waits for the disk and the standby if
	// this node owns the key.
	defaultGatewayOwnerWait = 50 * time.Millisecond
	// timeoutPath is followed by the gateway's timeout, as in /gateway/timeout=1s.
	timeoutPath = gatewayPath + "/timeout="

	minGatewayTimeout = 20 * time.Millisecond
	maxGatewayTimeout = time.Minute
)

// gatewayURL holds the parameters in the URL of a gateway's request.
type gatewayURL struct {
	// wait is how long the check may wait for other nodes.
	wait time.Duration
	// ownQuery is the query, unless the gateway appended its client's path and query.
	ownQuery string
}

// parseGatewayURL reads the URL of a request at or below /gateway.
//
// The timeout is in the path because many gateways pass on their client's headers. Some gateways
// append the client's path to /gateway, so the timeout counts only if a header gives that path.
// No gateway may take that header from its client.
func parseGatewayURL(r *http.Request) (gatewayURL, error) {
	u := gatewayURL{wait: defaultGatewayWait}
	if r.URL.Path == gatewayPath {
		u.ownQuery = r.URL.RawQuery
		return u, nil
	}
	rest, ok := strings.CutPrefix(r.URL.Path, timeoutPath)
	if !ok {
		return u, nil
	}
	target := httpsyntax.LastHeaderValue(r.Header, "X-Forwarded-Uri", "X-Original-Uri", "X-Original-Url")
	value, _, appended := strings.Cut(rest, "/")
	if target == "" || (appended && hasPath(target, r.URL.Path[len(gatewayPath):])) {
		return u, nil
	}
	timeout, err := time.ParseDuration(value)
	if err != nil || timeout < minGatewayTimeout || timeout > maxGatewayTimeout {
		return u, &policy.InputError{Field: "timeout", Detail: "must be how long the gateway waits for this response, " +
			"from 20ms to 1m, as in /gateway/timeout=1s"}
	}
	// The rest is for the response to reach the gateway.
	u.wait = timeout * 85 / 100
	if !appended {
		u.ownQuery = r.URL.RawQuery
	}
	return u, nil
}

// hasPath reports whether the decoded path of a request target is path.
func hasPath(target, path string) bool {
	_, escaped, _ := request.SplitTarget(target)
	decoded, err := url.PathUnescape(escaped)
	return err == nil && decoded == path
}

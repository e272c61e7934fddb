package httpapi

import (
	"net/http"
	"time"
)

// CostAfter returns the cost of a request that has been served, which must not be negative.
// status and header are the response's, bytes is the length of the body that the handler
// wrote, and elapsed is how long the handler ran. It must not modify or retain header.
type CostAfter func(status int, header http.Header, bytes int64, elapsed time.Duration) int64

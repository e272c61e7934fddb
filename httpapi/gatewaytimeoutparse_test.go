package httpapi

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
)

func TestGatewayTimeoutAllocatesNothing(t *testing.T) {
	r := httptest.NewRequest(http.MethodGet, "/gateway/timeout=1s?deny_status=403", nil)
	r.Header.Set("X-Forwarded-Uri", "/a")
	ctx := withLazyTimeout(t.Context(), time.Hour)
	allocations := testing.AllocsPerRun(10, func() {
		if _, err := parseGatewayURL(r); err != nil || !isGatewayPath(r.URL) {
			t.Fatal("refused:", err)
		}
		ctx.Deadline()
		overload.UrgencyOf(ctx)
	})
	if allocations > 0 || ctx.started != nil {
		t.Errorf("%v allocations; timer started: %v", allocations, ctx.started != nil)
	}
}

package murmurate_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/murmurate/murmurate"
)

// It is not parallel, because it clears the counters of the whole process.
func TestResetLocalCountsClearsLimitsAndLimiters(t *testing.T) {
	sms := murmurate.NewLimiter("reset-between-tests", "2/h;5/day")
	page := murmurate.Limit("1/h")(http.NotFoundHandler())
	for range 3 {
		wantAdmitted(t, sms, "ana", 2)
		for _, want := range []int{http.StatusNotFound, http.StatusTooManyRequests} {
			w := httptest.NewRecorder()
			page.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
			if w.Code != want {
				t.Errorf("got status %d, want %d", w.Code, want)
			}
		}
		murmurate.ResetLocalCounts()
	}
}

package scenario

import (
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/policy"
)

func TestHistoryKeepsWhatLedToTheFirstFailure(t *testing.T) {
	var h history
	began := time.Now()
	callFor := func(key string) *call {
		return &call{
			policy: &policy.Policy{Name: "api"}, request: policy.Request{Key: key},
			via: &member{name: "n1"}, begun: began, ended: began,
		}
	}
	h.addCommand(&line{number: 7}, "kill 2")
	h.logger().Warn("member is down")
	suspect := callFor("suspect")
	h.addCall(suspect)
	for range 99 {
		h.addCall(callFor("other"))
	}
	h.freeze(suspect)
	h.addCommand(&line{number: 8}, "heal")

	got := h.format(began)
	for text, want := range map[string]bool{
		"line 7: kill 2":       true,
		"member is down":       true,
		"api via n1: sent=100": true,
		"api/suspect":          true,
		"api/other":            false,
		"heal":                 false,
	} {
		if strings.Contains(got, text) != want {
			t.Errorf("contains %q is %t, want %t:\n%s", text, !want, want, got)
		}
	}
}

package httpapi

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/policy"
)

func TestAnAnswerSaysThatLoopbackIsNotTrusted(t *testing.T) {
	t.Parallel()
	for proxies, want := range map[string]bool{
		"":                     false,
		"10.0.0.0/8 127.0.0.1": false,
		"::1":                  false,
		"none":                 true,
		"10.0.0.0/8":           true,
	} {
		finder, err := request.NewClientAddress(request.ClientAddressOptions{TrustedProxies: strings.Fields(proxies)})
		if err != nil {
			t.Fatal(err)
		}
		api := &API{shared: &shared{client: finder}}
		var call admitCall
		call.free = true
		call.described.Record = new(policy.ChargeRecord)
		answer := string(api.appendAnswer(nil, &call, new(recorder)))
		if strings.Contains(answer, `"loopback_untrusted":true`) != want {
			t.Errorf("trusted proxies %q: got %s", proxies, answer)
		}
	}
}

package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
)

func TestAnAddressCountsWithoutItsPort(t *testing.T) {
	t.Parallel()
	api := admitAPI(testnode.WithPolicies(t))
	for _, spellings := range [][]string{
		{"203.0.113.3", "203.0.113.3:4000", "[::ffff:203.0.113.3]:4001"},
		{"2001:db8::1", "[2001:db8::1]:4000", "2001:db8::2%eth0"},
	} {
		for i, ip := range spellings {
			got := admitBatch(t, api, `{"rate":"2/h","name":"a","request":{"method":"GET","ip":"`+ip+`"}}`)[0]
			if got != (admitResult{Allowed: i < 2}) {
				t.Errorf("%s: got %+v", ip, got)
			}
		}
	}
}

func TestAnAdmissionReportsAnUntrustedProxy(t *testing.T) {
	t.Parallel()
	api := admitAPI(testnode.WithPolicies(t))
	for _, row := range []struct {
		peer, key string
		want      bool
	}{
		{"10.0.0.1", "", true},
		{"10.0.0.1", "", true}, // although the node logs it only once
		{"10.0.0.1", "alice", false},
		{"192.168.0.7", "", false},
		{"203.0.113.9", "", false},
	} {
		request := `{"method":"GET","peer":"` + row.peer + `","headers":[["x-forwarded-for","192.168.0.7"]]}`
		w := httpapi.Serve(api, http.MethodPost, "/v1/admit", `{"rate":"9/h","name":"a","key":"`+row.key+`","request":`+request+`}`)
		if w.Code != http.StatusOK || strings.Contains(w.Body.String(), `"untrusted_proxy":true`) != row.want {
			t.Errorf("%+v: got %s", row, w.Body)
		}
	}
}

func TestARateCountsPreflightsApartOnlyIfTheyLackItsKey(t *testing.T) {
	t.Parallel()
	for _, hasKey := range []bool{true, false} {
		node := testnode.WithPolicies(t)
		var keyField string
		var options []httpapi.Option
		if hasKey {
			keyField = `"key":"",`
			options = append(options, httpapi.WithKey(httpapi.ByHeader("X-Api-Key")))
		}
		api := admitAPI(node)
		handler := httpapi.Limit(node, "1/h", options...)(http.NotFoundHandler())

		for name, admits := range map[string]func(method string) bool{
			"/v1/admit": func(method string) bool {
				request := `{"method":"` + method + `","peer":"192.0.2.1","headers":[["access-control-request-method","POST"]]}`
				return admitBatch(t, api, `{"rate":"1/h","name":"a",`+keyField+`"request":`+request+`}`)[0].Allowed
			},
			"middleware": func(method string) bool {
				r := httptest.NewRequestWithContext(t.Context(), method, "/", nil)
				r.Header.Set("Access-Control-Request-Method", "POST")
				w := httptest.NewRecorder()
				handler.ServeHTTP(w, r)
				return w.Code != http.StatusTooManyRequests
			},
		} {
			got := [...]bool{admits("OPTIONS"), admits("OPTIONS"), admits("POST"), admits("POST")}
			if want := [...]bool{true, false, hasKey, false}; got != want {
				t.Errorf("%s, with a key: %t: got %v, want %v", name, hasKey, got, want)
			}
		}
	}
}

func TestAnAdmissionReportsAMissingAddress(t *testing.T) {
	t.Parallel()
	api := admitAPI(testnode.WithPolicies(t, keyedBy(9, "ip")))
	for body, want := range map[string]bool{
		`{"rate":"9/h","name":"a","request":{"method":"GET"}}`:                        true,
		`{"rate":"9/h","name":"a","key":"","request":{"method":"GET","peer":"unix"}}`: true,
		`{"rate":"9/h","name":"a","key":"ip=unknown","request":{"method":"GET"}}`:     false,
		`{"rate":"9/h","name":"a","request":{"method":"GET","ip":"192.0.2.1"}}`:       false,
		`{"key":"ana","request":{"method":"GET"}}`:                                    true,
		`{"request":{"method":"GET","peer":"192.0.2.1"}}`:                             false,
	} {
		w := httpapi.Serve(api, http.MethodPost, "/v1/admit", body)
		if w.Code != http.StatusOK || strings.Contains(w.Body.String(), `"no_address":true`) != want {
			t.Errorf("%s: got %s", body, w.Body)
		}
	}
}

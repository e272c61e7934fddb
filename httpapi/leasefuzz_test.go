package httpapi

import "testing"

// FuzzDecodeLease: whatever a body holds, it is read or refused, and what is
// read can be used.
func FuzzDecodeLease(f *testing.F) {
	for _, seed := range []string{`{"lease":"x"}`, `{"lease":"x","ttl_ms":9223372036854775807}`, `{"policy":"a","key":"k","ttl_ms":1}`, `{"ttl_ms":-1}`, `{"cost":0}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		if l, err := decodeRenewal(body); err == nil && (l.token == "" || l.ttl < 0) {
			t.Errorf("%q: %+v", body, l)
		}
		if c, err := decodeAcquire(body); err == nil && (c.TTL < 0 || c.Peek != c.free) {
			t.Errorf("%q: %+v", body, c)
		}
	})
}

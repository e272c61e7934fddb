package httpapi

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

func TestMalformedClientCallFailsAlone(t *testing.T) {
	t.Parallel()
	h := full(t).Handler()
	post := func(body []byte) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodPost, "/v1/check/batch", bytes.NewReader(body))
		r.Header.Set("Content-Type", wire.MediaType)
		h.ServeHTTP(w, r)
		return w
	}
	check := (&wire.Call{Op: wire.Check, Request: policy.Request{Policy: "api", Key: "k"}}).Encode()
	batch := wire.EncodeBatch([][]byte{check[:5], (&wire.Call{Op: 99}).Encode(), check})
	var answer wire.Answer
	if err := answer.Decode(post(batch).Body.Bytes()); err != nil || len(answer.Replies) != 3 {
		t.Fatalf("%d replies: %v", len(answer.Replies), err)
	}
	for i, data := range answer.Replies {
		var reply wire.Reply
		if err := reply.Decode(data); err != nil || errors.Is(reply.Err, policy.ErrInput) != (i < 2) || reply.Decision.Allowed != (i == 2) {
			t.Errorf("reply %d: %+v, %v", i, reply, err)
		}
	}
	for name, body := range map[string][]byte{
		"truncated": batch[:len(batch)-1],
		"too many":  wire.EncodeBatch(make([][]byte, wire.MaxCalls+1)),
		"too large": wire.EncodeBatch([][]byte{make([]byte, maxBody)}),
	} {
		if status := post(body).Code; status != http.StatusBadRequest {
			t.Errorf("a batch that is %s: status %d", name, status)
		}
	}
}

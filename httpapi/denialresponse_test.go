package httpapi

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestLongWaitsDiscourageRetries(t *testing.T) {
	t.Parallel()
	for wait, want := range map[time.Duration]string{
		time.Second:                    "",
		time.Minute:                    "",
		time.Minute + time.Millisecond: "false",
		82 * time.Hour:                 "false",
		limiter.Never:                  "false",
	} {
		for _, deny := range []policy.Denial{{}, ownDenial} {
			n := denying(t, 0, deny)
			n.results[0].RetryAfter = wait
			for _, door := range frontDoors {
				wantResponse(t, door.name+", "+wait.String(), door.send(n, nil, "GET", "/"), 429, "X-Should-Retry", want)
			}
		}
	}
}

func TestPolicyCanAskForRetries(t *testing.T) {
	t.Parallel()
	n := denying(t, 0, policy.Denial{Headers: []policy.Field{{Name: "x-should-retry", Value: "true"}}})
	n.results[0].RetryAfter = time.Hour
	for _, door := range frontDoors {
		wantResponse(t, door.name, door.send(n, nil, "GET", "/"), 429, "X-Should-Retry", "true")
	}
}

// sdkMessage returns error.message of a refusal, which must equal its detail.
func sdkMessage(t *testing.T, w *httptest.ResponseRecorder) string {
	t.Helper()
	body := decoded[struct {
		response.Problem
		ForSDKs struct{ Message string } `json:"error"`
	}](t, w)
	if body.ForSDKs.Message != body.Detail {
		t.Errorf("error.message differs from detail: %s", w.Body)
	}
	return body.ForSDKs.Message
}

func TestRefusalsHaveAMessageForSDKs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		node   Node
		status int
		want   string
	}{
		{denying(t, 0, policy.Denial{}), 429, "limit exceeded: api; try again in 7 s"},
		{badAttribute(t), 400, "attributes.units"},
		{badToken(t), 401, "token: has expired"},
		{unreachable(t), 503, "the capacity to count is reduced"},
	} {
		for _, door := range frontDoors {
			w := door.send(c.node, nil, "GET", "/")
			wantResponse(t, door.name, w, c.status, "Content-Type", response.ProblemMediaType, "X-Should-Retry", "")
			if got := sdkMessage(t, w); !strings.Contains(got, c.want) {
				t.Errorf("%s: the message is %q, want %q in it", door.name, got, c.want)
			}
		}
	}
}

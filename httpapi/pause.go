package httpapi

import (
	"context"
	"net/http"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var pauseNames = []string{"policy", "key", "attributes", "for_ms"}

const examplePause = `{"policy":"provider","key":"account:7","for_ms":2000}`

// pause serves POST /v1/pause.
func (a *API) pause(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	c, ok := a.readCheck(buf, w, r, decodePause)
	if !ok {
		return
	}
	d, err := a.pauseFor(r.Context(), r, c.Request)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	a.writeDecision(w, buf, &d, http.StatusOK)
}

// pauseFor pauses the key of request for request.TTL, and logs that r has asked for it.
func (a *API) pauseFor(ctx context.Context, r *http.Request, request policy.Request) (policy.Decision, error) {
	selected := request
	selected.TTL = 0
	d, err := a.node.Pause(ctx, selected, request.TTL)
	a.auditPause(r, &request, &d, err)
	return d, err
}

// decodePause decodes the body of POST /v1/pause. The result's TTL is the length of the pause.
func decodePause(data []byte) (c checkRequest, err error) {
	r, err := jsonreader.New(data, examplePause)
	if err != nil {
		return c, err
	}
	err = r.Object(pauseNames, func(name string) (err error) {
		if name != "for_ms" {
			return readCheckField(&r, &c, name)
		}
		c.TTL, err = readMillis(&r, name, limiter.MaxPause)
		return err
	})
	switch {
	case err != nil:
	case c.Policy == "":
		err = response.Invalid("policy", "is required: give the name of a policy")
	case c.TTL == 0:
		err = response.Invalid("for_ms", "is required: how long to pause, in milliseconds")
	}
	return c, err
}

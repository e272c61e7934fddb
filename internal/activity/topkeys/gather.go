package topkeys

import (
	"encoding/json"
	"fmt"
	"time"
)

// Service is the name under which nodes ask each other for their top keys.
const Service = "top"

// request asks a member for its part of a report. Its JSON travels between nodes.
type request struct {
	Policy string        `json:"policy,omitempty"`
	Window time.Duration `json:"window_ns"`
	// RevealKeys is the asking node's setting. A key travels only if both nodes have it on.
	RevealKeys bool `json:"reveal_keys,omitempty"`
}

// response is a member's part of a report. Its JSON travels between nodes.
type response struct {
	Disabled bool    `json:"disabled,omitempty"`
	Checks   summary `json:"checks"`
	Denials  summary `json:"denials"`
}

// Reply is what one member's [Recorder.Serve] returned, or why there is nothing.
type Reply struct {
	Node string
	Body []byte
	// Missing is empty if there is a Body.
	Missing Reason
}

// Serve answers a request that [Recorder.Report] has made on any member.
func (r *Recorder) Serve(body []byte, now time.Time) ([]byte, error) {
	var q request
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fmt.Errorf("invalid request for top keys: %w", err)
	}
	return json.Marshal(r.summarize(q, now))
}

// Report answers q for the whole cluster. askAll must pass its argument to Serve on every
// member, including this one.
func (r *Recorder) Report(q Query, askAll func(request []byte) []Reply) Report {
	report := Report{WindowMillis: q.Window.Milliseconds(), RevealKeys: r.reveal.Load(), Missing: []Missing{}}
	label, _ := q.selection()
	body, _ := json.Marshal(request{Policy: label, Window: q.Window, RevealKeys: report.RevealKeys}) // plain values cannot fail
	var checks, denials []*summary
	for _, reply := range askAll(body) {
		part, missing := reply.decode()
		if missing != "" {
			report.Missing = append(report.Missing, Missing{reply.Node, missing})
			continue
		}
		checks = append(checks, &part.Checks)
		denials = append(denials, &part.Denials)
	}
	report.Nodes = len(checks)
	report.Busiest = list(checks, q, false)
	report.Denied = list(denials, q, true)
	return report
}

func (r *Reply) decode() (part response, missing Reason) {
	switch {
	case r.Missing != "":
		missing = r.Missing
	case json.Unmarshal(r.Body, &part) != nil:
		missing = Unreachable
	case part.Disabled:
		missing = Disabled
	}
	return part, missing
}

package auditload

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
)

// response is what a caller reads of a decision or an error.
type response struct {
	Allowed, Repeated       bool
	Source, Receipt, Detail string
	Limits                  []struct{ Used, Excess int64 }

	attempt audit.Attempt
	// failed is set if the request is worth repeating.
	failed bool
}

func (r *response) fromOwner() bool { return r.Source == "owner" || r.Source == "standby" }

// post sends one request. choice is any number from 0 up, and selects the node.
func (c *Callers) post(choice int, path string, body object) response {
	var r response
	r.attempt.Start = time.Now()
	nodes := c.options.Nodes()
	if len(nodes) == 0 {
		r.attempt.Outcome = audit.Refused
		r.attempt.Note = "no node is running"
		r.failed = true
		return r
	}
	node := nodes[choice%len(nodes)]
	encoded, _ := json.Marshal(body) // it has only strings, integers and booleans
	status, raw, err := node.Post(path, encoded)
	if status == http.StatusBadRequest && bytes.Contains(raw, []byte("or reset the whole key")) {
		// A node of release 0.7 deletes durable usage only if the limit is not named.
		whole := maps.Clone(body)
		delete(whole, "limit")
		encoded, _ = json.Marshal(whole)
		status, raw, err = node.Post(path, encoded)
	}
	r.attempt.End = time.Now()
	if err == nil {
		err = json.Unmarshal(raw, &r)
	}
	r.attempt.Note = fmt.Sprintf("at %s: %d %s repeated=%t %s", node.Name, status, r.Source, r.Repeated, r.Detail)

	denied := status == http.StatusForbidden || status == http.StatusTooManyRequests
	switch {
	case err != nil:
		r.attempt.Note = fmt.Sprintf("at %s: %v", node.Name, err)
		r.failed = true
	case status == http.StatusServiceUnavailable:
		r.failed = true
		notCharged := path == "/v1/check" && !strings.Contains(r.Detail, "may have been")
		if notCharged && c.options.TrustErrors {
			r.attempt.Outcome = audit.Refused
		}
	case status == http.StatusOK && r.fromOwner():
		r.attempt.Outcome = audit.Acknowledged
	case status == http.StatusOK && r.Source == "share":
		r.attempt.Outcome = audit.Shared
	case status == http.StatusOK && r.Source == "fail_open" && c.hasSoftLimits:
		// A soft limit admits a check that neither the owner nor the share has stored in time.
		// Only a repeat makes sure that it is billed.
		c.uncounted.Add(1)
		r.Allowed = false
		r.failed = true
	case denied && r.fromOwner():
		r.attempt.Outcome = audit.Denied
	case denied && r.Source != "":
		r.attempt.Outcome = audit.Refused
	default:
		c.complain("%s %s at %s: status %d: %s", path, encoded, node.Name, status, raw)
	}
	return r
}

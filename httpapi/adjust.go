package httpapi

import (
	"net/http"
	"slices"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	adjustPath    = "/v1/adjust"
	exampleAdjust = `{"policy":"plan","key":"acme","cost":-500,"id":"ticket-81"}`
)

var adjustNames = []string{"policy", "key", "attributes", "tier", "cost", "costs", "amounts", "id"}

// adjust serves POST /v1/adjust. Whether an adjustment needs admin access is decided from the very
// value that the node gets, so no spelling can get around it.
func (a *API) adjust(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	adjustment, ok := a.readAdjustment(buf, w, r)
	if !ok {
		return
	}
	restricted := adjustment.Subtracts() || a.namesFingerprint(&adjustment.Target)
	if restricted && !a.permit(w, r, access.Manage) {
		return
	}
	d, err := a.node.Adjust(r.Context(), adjustment)
	a.auditAdjustment(r, &adjustment, restricted, &d, err)
	a.writeAdjusted(w, r, &d, err)
}

// readAdjustment reads the body of r. If ok is false, it has answered.
func (a *API) readAdjustment(buf *buffers, w http.ResponseWriter, r *http.Request) (_ policy.Adjustment, ok bool) {
	if fromGoClient(r) {
		return a.readClientAdjustment(buf, w, r)
	}
	return decodeBody(buf, w, r, a.decodeAdjustment)
}

// writeAdjusted answers with the result of an adjustment.
func (a *API) writeAdjusted(w http.ResponseWriter, r *http.Request, d *policy.Decision, err error) {
	switch {
	case fromGoClient(r):
		a.writeReply(w, r, &wire.Reply{Grant: policy.Grant{Decision: *d}, Err: err})
	case err != nil:
		response.WriteProblem(w, response.ProblemOf(err))
	default:
		a.writeDecisionHead(w, d, http.StatusOK)
		body := appendDecision(nil, d)
		_, _ = w.Write(append(body, '\n')) // fails only if the client has gone
	}
}

// namesFingerprint reports whether t selects a key by its fingerprint. Fingerprints appear in logs,
// so knowing one must not be enough to charge its key.
func (a *API) namesFingerprint(t *policy.Target) bool {
	keys, _ := a.node.Policies().TargetKeys(t) // the node reports an invalid target
	return slices.ContainsFunc(append(keys, t.Key), func(key string) bool {
		_, isFingerprint := limiter.ParseSubject(key)
		return isFingerprint
	})
}

// decodeAdjustment decodes the body of POST /v1/adjust.
func (a *API) decodeAdjustment(data []byte) (policy.Adjustment, error) {
	var adjustment policy.Adjustment
	r, err := jsonreader.New(data, exampleAdjust)
	if err != nil {
		return adjustment, err
	}
	r.Signed = true
	var costs *policy.Costs
	costGiven := false
	err = r.Object(adjustNames, func(name string) (err error) {
		switch name {
		case "cost":
			costGiven = true
			adjustment.Cost, err = r.Integer(name)
		case "costs", "amounts":
			costs, err = readCosts(&r, name, costs)
		case "id":
			adjustment.ID, err = readID(&r, name)
		default:
			r.Value() // decodeTarget reads it
		}
		return err
	})
	switch {
	case err != nil:
		return adjustment, err
	case costGiven && costs != nil:
		return adjustment, errBothCosts
	case costs != nil:
		adjustment.Costs = *costs
	case !costGiven:
		return adjustment, response.Invalid("cost", "is required: give cost, costs or amounts, with a minus sign to subtract")
	}
	t, err := a.decodeSelection(data, adjustNames, true) // applications add usage under the keys of their checks
	adjustment.Target = t.Target
	return adjustment, err
}

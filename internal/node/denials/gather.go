package denials

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/policy"
)

const (
	// Service is the name under which [History.Serve] must be registered.
	Service = "denials"
	timeout = 1500 * time.Millisecond
)

type request struct {
	Keys  []Key
	Erase bool `json:",omitempty"`
}

type response struct {
	// Found and Calls are by the index of the key in the request.
	Found map[int][]series
	Calls map[int]*Call
	Since int64
}

// Serve answers a member that calls Gather or Erase.
func (h *History) Serve(_ context.Context, _ string, body []byte) ([]byte, error) {
	var r request
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, err
	}
	now := time.Now()
	answer := response{Found: make(map[int][]series), Calls: make(map[int]*Call), Since: h.started.UnixNano()}
	for i := range r.Keys {
		found, since := h.read(&r.Keys[i], now)
		answer.Since = max(answer.Since, min(since, now.UnixNano()))
		if len(found) > 0 {
			answer.Found[i] = found
			answer.Calls[i] = h.lastCall(&r.Keys[i])
		}
		if r.Erase {
			h.erase(&r.Keys[i])
		}
	}
	return json.Marshal(answer)
}

// Report is what the members know about some keys.
type Report struct {
	// Since is the time before which denials may be missing.
	Since time.Time
	// Missing lists the members that did not answer.
	Missing []policy.MissingMember

	found map[Key][]series
	calls map[Key]*Call
}

// Gather asks all members for the denials of keys.
func Gather(ctx context.Context, calls *peercall.Exchange, keys []Key) *Report {
	return ask(ctx, calls, request{Keys: keys})
}

// Erase is like Gather, and the members delete what they report.
func Erase(ctx context.Context, calls *peercall.Exchange, keys []Key) *Report {
	return ask(ctx, calls, request{Keys: keys, Erase: true})
}

func ask(ctx context.Context, calls *peercall.Exchange, r request) *Report {
	body, _ := json.Marshal(r) // plain values cannot fail
	report := &Report{found: make(map[Key][]series), calls: make(map[Key]*Call)}
	var since int64
	for _, reply := range calls.CallAll(ctx, Service, body, timeout) {
		var answer response
		if reply.Err == nil {
			reply.Err = json.Unmarshal(reply.Body, &answer)
		}
		if reply.Err != nil {
			report.Missing = append(report.Missing, policy.MissingMember{Member: reply.Member, Reason: explain(reply.Err)})
			continue
		}
		since = max(since, answer.Since)
		for i, k := range r.Keys {
			if found := answer.Found[i]; found != nil {
				report.found[k] = append(report.found[k], found...)
				report.calls[k] = later(report.calls[k], answer.Calls[i])
			}
		}
	}
	report.Since = time.Unix(0, cmp.Or(since, time.Now().UnixNano()))
	return report
}

func explain(err error) string {
	switch {
	case errors.Is(err, peercall.ErrNoService):
		return "it is still starting"
	case errors.Is(err, peercall.ErrUnreachable):
		return peercall.ErrUnreachable.Error()
	}
	return err.Error()
}

// Has reports whether k was denied.
func (r *Report) Has(k Key) bool { return len(r.found[k]) > 0 }

// LastCall returns the last denied call that a member has recorded for any of keys, or nil.
func (r *Report) LastCall(keys []Key) (last *Call) {
	for _, k := range keys {
		last = later(last, r.calls[k])
	}
	return last
}

// Of merges the denials of some keys of one policy, and returns the latest first.
func (r *Report) Of(keys []Key) (list []policy.DenialSeries) {
	var all, merged []series
	for _, k := range keys {
		all = append(all, r.found[k]...)
	}
	slices.SortStableFunc(all, func(a, b series) int { return cmp.Compare(a.First, b.First) })
	for i := range all {
		merged = extend(merged, &all[i])
	}

	slices.SortStableFunc(merged, func(a, b series) int { return cmp.Compare(a.Last, b.Last) })
	for _, s := range slices.Backward(merged) {
		list = append(list, policy.DenialSeries{
			First: time.Unix(0, s.First), Last: time.Unix(0, s.Last), Count: s.Count,
			Limit: strings.TrimPrefix(s.Limit, keys[0].Policy+"/"), Reason: s.Reason.String(),
			Source: s.Source, Cause: s.Cause, Shadow: s.Shadow,
		})
	}
	return list
}

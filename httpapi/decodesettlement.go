package httpapi

import (
	"bytes"
	"fmt"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/tokenusage"
)

var (
	settleNames    = []string{"receipt", "cost", "costs", "amounts", "usage", "usage_events", "model", "calls", "partial", "skip_unpriced"}
	modelCallNames = []string{"usage", "model"}
)

// settlement is the body of POST /v1/settle.
type settlement struct {
	receipt string
	cost    int64
	costs   *policy.Costs // nil: cost applies to every limit
	usage   []byte        // the provider's object
	model   string
	calls   []policy.ModelCall

	partial      bool
	skipUnpriced bool
}

// fromProvider reports whether s has fields that only a policy.Settlement can hold.
func (s *settlement) fromProvider() bool {
	return s.usage != nil || s.model != "" || len(s.calls) > 0 || s.partial
}

// decodeSettlement decodes the body of POST /v1/settle.
func decodeSettlement(data []byte) (settlement, error) {
	var s settlement
	r, err := jsonreader.New(data, `{"receipt":"...","cost":812}`)
	if err != nil {
		return s, err
	}
	var receiptGiven, costGiven bool
	var events []byte
	err = r.Object(settleNames, func(name string) (err error) {
		switch name {
		case "receipt":
			receiptGiven = true
			s.receipt, err = r.Text(name)
		case "cost":
			costGiven = true
			s.cost, err = r.Integer(name)
		case "costs", "amounts":
			s.costs, err = readCosts(&r, name, s.costs)
		case "usage":
			s.usage = bytes.Clone(r.Value()) // data is pooled
		case "model":
			s.model, err = r.Text(name)
		case "usage_events":
			events, err = readUsageEvents(&r, name)
		case "calls":
			s.calls, err = readModelCalls(&r, name)
		case "partial":
			s.partial, err = r.Boolean(name)
		case "skip_unpriced":
			s.skipUnpriced, err = r.Boolean(name)
		}
		return err
	})
	usageGiven := s.usage != nil
	if !usageGiven {
		s.usage = events
	}
	switch {
	case err != nil:
	case usageGiven && events != nil:
		err = response.Invalid("usage_events", "cannot be combined with usage: put that object into the list, or into calls if it is of another call")
	case costGiven && (s.partial || len(s.calls) > 0):
		err = response.Invalid("cost", "cannot be combined with calls or partial: leave it out, or give it a name in costs")
	case costGiven && s.costs != nil:
		err = errBothCosts
	case costGiven && s.fromProvider():
		err = response.Invalid("cost", "cannot be combined with usage or model: leave it out, or give it a name in costs")
	case !receiptGiven || (!costGiven && s.costs == nil && !s.fromProvider()):
		err = response.Invalid("", "must hold the receipt of a check, and the cost that it really had, as cost or costs")
	}
	return s, err
}

// readUsageEvents reads the usage objects of one stream, and returns them as one, or nil if all are empty.
func readUsageEvents(r *jsonreader.Reader, field string) ([]byte, error) {
	var merged tokenusage.Merged
	err := r.Array(field, func(i int) error {
		event, invalid := tokenusage.Decode(fmt.Sprintf("%s[%d]", field, i), r.Value())
		if invalid != nil {
			return &policy.InputError{Field: invalid.Field, Detail: invalid.Detail}
		}
		merged = merged.With(event)
		return nil
	})
	return merged.JSON(), err
}

// readModelCalls reads the further calls of a settlement.
func readModelCalls(r *jsonreader.Reader, field string) (calls []policy.ModelCall, err error) {
	err = r.Array(field, func(i int) error {
		var call policy.ModelCall
		err := r.Object(modelCallNames, func(name string) (err error) {
			switch name {
			case "usage":
				call.Usage = bytes.Clone(r.Value()) // the body is pooled
			case "model":
				call.Model, err = r.Text(name)
			}
			return err
		})
		if err != nil {
			return response.PrefixField(fmt.Sprintf("%s[%d]", field, i), err)
		}
		calls = append(calls, call)
		return nil
	})
	return calls, err
}

// usageSettlementOf returns the settlement in a call of package client.
func usageSettlementOf(call *wire.Call) *settlement {
	s := &settlement{
		receipt:      call.Token,
		costs:        call.Request.Costs,
		usage:        []byte(call.Usage),
		model:        call.Model,
		partial:      call.Partial,
		skipUnpriced: call.SkipUnpriced,
	}
	for _, added := range call.Calls {
		s.calls = append(s.calls, policy.ModelCall{Usage: []byte(added.Usage), Model: added.Model})
	}
	return s
}

package httpapi

import (
	"net/http"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/policy"
)

// maxBatch bounds the checks of one batch.
const maxBatch = 1000

var checkNames = []string{"policy", "key", "attributes", "limit", "cost", "peek", "receipt", "costs", "amounts", "id", "cached_denials"}

// checkRequest is a decoded check.
type checkRequest struct {
	policy.Request
	// free is set if the caller gave cost 0. The check is then a peek of cost 1, because
	// Request.Cost 0 means the default cost.
	free bool
}

// readCheck reads, decodes and prepares a check. On an error it writes the response and
// returns false.
func (a *API) readCheck(buf *buffers, w http.ResponseWriter, r *http.Request, decode func([]byte) (checkRequest, error)) (c checkRequest, ok bool) {
	c, ok = decodeBody(buf, w, r, decode)
	if !ok {
		return c, false
	}
	if err := a.prepare(&c, a.node.Policies()); err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return c, false
	}
	return c, true
}

var errInlineOff = response.Invalid("limit", "inline limits are disabled (http.inline_limits is false): name a policy instead")

// prepare applies the API's settings for inline limits, JWTs and address prefixes to a decoded
// check. Every route that accepts a check calls it.
func (a *API) prepare(c *checkRequest, set *policy.Set) error {
	if c.Limit != nil {
		if !a.inlineLimits.Load() {
			return errInlineOff
		}
		c.Isolated = true
	}
	if attrs, ok := c.Attributes.(*checkAttributes); ok {
		attrs.jwt = a.jwt
	}
	return c.completeAttributes(a.client.Prefixes(), set)
}

// completeAttributes sets the prefix lengths of c's attributes. It returns an error if an
// attribute that no policy uses looks like a misspelled built-in one.
func (c *checkRequest) completeAttributes(by request.Prefixes, set *policy.Set) error {
	attrs, ok := c.Attributes.(*checkAttributes)
	if !ok {
		return nil
	}
	attrs.prefixes = by
	var first, write string
	for name := range attrs.custom {
		if meant := set.MisspeltAttribute(name); meant != "" && (first == "" || name < first) {
			first = name
			write = meant
		}
	}
	if first == "" {
		return nil
	}
	return response.Invalid("attributes."+first, "is an attribute that no policy uses, and a letter away from what requests have: write "+write)
}

// exampleCheck appears in the error for an empty body.
const exampleCheck = `{"policy":"default","key":"user:42"}`

// decodeCheck decodes the body of a check. It validates only the form. Invalid values and
// missing fields are reported when the policy is looked up.
func decodeCheck(data []byte) (checkRequest, error) {
	r, err := jsonreader.New(data, exampleCheck)
	if err != nil {
		return checkRequest{}, err
	}
	return readCheckObject(&r, checkNames)
}

// readCheckObject reads a check that may have the given fields.
func readCheckObject(r *jsonreader.Reader, names []string) (c checkRequest, err error) {
	err = readCheckInto(r, &c, names)
	return c, err
}

// readCheckInto is like readCheckObject, but fills the zero c, which spares a batch two copies of
// each check.
func readCheckInto(r *jsonreader.Reader, c *checkRequest, names []string) error {
	if err := r.Object(names, func(name string) error { return readCheckField(r, c, name) }); err != nil {
		return err
	}
	return c.finish()
}

// readCheckField reads the value of the named field into c.
func readCheckField(r *jsonreader.Reader, c *checkRequest, name string) (err error) {
	switch name {
	case "policy":
		c.Policy, err = r.RepeatedText(name)
	case "key":
		c.Key, err = r.Text(name)
	case "attributes":
		c.Attributes, err = readAttributes(r, asWritten)
	case "limit":
		err = readLimit(r, &c.Request)
	case "cost":
		c.Cost, err = r.Integer(name)
		c.free = c.Cost == 0
	case "costs", "amounts":
		c.Costs, err = readCosts(r, name, c.Costs)
	case "peek":
		c.Peek, err = r.Boolean(name)
	case "ttl_ms":
		c.TTL, err = readTTL(r, name)
	case "receipt":
		c.Receipt, err = r.Boolean(name)
	case "id":
		c.ID, err = readID(r, name)
	case "cached_denials":
		c.CachedDenials, err = readCachedDenials(r, name)
	}
	return err
}

// readID reads the ID that makes a call safe to repeat.
func readID(r *jsonreader.Reader, field string) (string, error) {
	id, err := r.Text(field)
	if err == nil && id == "" {
		err = response.Invalid(field, "must not be empty: leave it out, or give a value that is unique to this call")
	}
	return id, err
}

// finish checks the fields of c against each other, and turns a cost of 0 into a peek.
func (c *checkRequest) finish() error {
	switch {
	case c.Peek && c.Receipt:
		return response.Invalid("receipt", "must not be asked for with peek, which decides nothing; cost 0 looks now and is charged when it is settled")
	case c.Attributes != nil && c.Limit != nil:
		return response.Invalid("attributes", "must be empty when the check brings its own limit")
	case c.Costs != nil && (c.free || (c.Cost != 0 && !onlyAmounts(*c.Costs))):
		return errBothCosts
	case c.free:
		policy.PrepareZeroCost(&c.Request)
	}
	return nil
}

var errBothCosts = response.Invalid("costs", "give either cost or costs, not both; amounts go with costs")

// readCosts reads the field "costs" or "amounts", and adds its entries to those of the other one,
// which may be nil. The names and ranges are checked against the policies.
func readCosts(r *jsonreader.Reader, field string, other *policy.Costs) (*policy.Costs, error) {
	costs := policy.Costs{}
	if other != nil {
		costs = *other
	}
	err := r.Members(func(member string) error {
		name, units, err := readCostEntry(r, field, member)
		if err != nil {
			return err
		}
		// Members notices only a repeated spelling, but "usd" and "USD" are one currency.
		if _, seen := costs[name]; seen {
			return response.Invalid("", "is given twice")
		}
		costs[name] = units
		return nil
	})
	return &costs, response.PrefixField(field, err)
}

// readCostEntry reads one member of the field "costs" or "amounts", and returns it as an entry of policy.Costs.
func readCostEntry(r *jsonreader.Reader, field, member string) (name string, units int64, err error) {
	if field == "costs" {
		units, err = r.Integer("")
		return member, units, err
	}
	amount, err := readCharge(r, member)
	if err != nil {
		return "", 0, err
	}
	return costNameOf(member), int64(amount), nil
}

// batchItem is one item of a batch: a check, or the error that makes it invalid.
type batchItem struct {
	checkRequest
	err error
}

// decodeBatch decodes the body of a batch, reusing the memory of items. It returns only errors
// in the batch itself, and stores an item's error in the item.
func decodeBatch(items []batchItem, data []byte) ([]batchItem, error) {
	items = items[:0]
	var r jsonreader.Reader
	err := checksBatch.decode(&r, data, func() error {
		items = append(items, batchItem{})
		item := &items[len(items)-1]
		item.err = readCheckInto(&r, &item.checkRequest, checkNames)
		return item.err
	})
	return items, err
}

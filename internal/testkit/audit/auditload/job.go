package auditload

import (
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
)

const (
	// giveUpAfter is longer than any outage that a test causes.
	giveUpAfter = 90 * time.Second
	// maxWork is the longest pause between the requests of a job.
	maxWork = 400 * time.Millisecond
)

// job is a reset, an adjustment, or a check with its repeats and settlements.
type job struct {
	callers *Callers
	random  *rand.Rand
	budget  Budget
	key, id string
	// billingDay is 0 unless the budget is monthly.
	billingDay int

	resets, wantsReceipt bool
	adjusts, maySubtract bool
	estimate, actual     int64

	// acknowledged is set once the key's owner has confirmed a charge.
	acknowledged bool

	call *audit.Call
	// receipts has one for each admitted attempt. Any of them settles the call.
	receipts []string
}

func (j *job) oneIn(n int) bool { return j.random.IntN(n) == 0 }

func (j *job) pause(most time.Duration) {
	time.Sleep(time.Duration(j.random.Int64N(int64(most))))
}

func (j *job) chooseCosts() {
	j.estimate = 1 + j.random.Int64N(j.budget.maxCost())
	if !j.oneIn(4) {
		j.actual = j.random.Int64N(2 * j.estimate)
	}
}

func (j *job) attributes() object {
	attributes := object{"path": "/" + j.budget.policies[0], "customer": j.key}
	if j.billingDay != 0 {
		attributes["billing_day"] = strconv.Itoa(j.billingDay)
	}
	return attributes
}

func (j *job) run() {
	if j.adjusts {
		j.adjust()
		return
	}
	if j.resets {
		j.reset()
		return
	}
	j.check()
	if j.id != "" && j.oneIn(4) {
		j.pause(maxWork)
		j.check()
	}
	if len(j.receipts) == 0 {
		return
	}
	if j.oneIn(4) {
		j.callers.mu.Lock()
		defer j.callers.mu.Unlock()
		j.callers.open = append(j.callers.open, j)
		return
	}
	j.pause(maxWork)
	j.settle()
	if j.oneIn(4) {
		j.pause(maxWork)
		j.settle()
	}
}

func (j *job) check() {
	body := j.budget.costing(j.estimate)
	body["attributes"] = j.attributes()
	body["receipt"] = j.wantsReceipt
	repeatable := j.id != ""
	if repeatable {
		body["id"] = j.id
	}
	for _, r := range j.send("/v1/check", body, repeatable) {
		j.enter(j.id, j.estimate, r.attempt)
		if r.Allowed && j.wantsReceipt {
			j.receipts = append(j.receipts, r.Receipt)
		}
	}
}

// enter records an attempt to charge the key.
func (j *job) enter(id string, units int64, attempt audit.Attempt) {
	j.call = j.callers.books.Check(id, j.budget.amounts(j.key, units), attempt)
	if attempt.Outcome == audit.Acknowledged {
		j.acknowledged = true
	}
}

// adjust adds usage, and may take half of it back. The books do not know that usage stops at zero,
// so it subtracts only what the owner is known to have.
func (j *job) adjust() {
	j.adjustBy(j.id, j.estimate)
	if half := j.estimate / 2; j.maySubtract && j.acknowledged && half > 0 {
		j.adjustBy(j.id+"-credit", -half)
	}
}

// adjustBy sends one adjustment twice. It must count once.
func (j *job) adjustBy(id string, units int64) {
	body := j.budget.costing(units)
	body["policy"] = j.budget.policies[0]
	body["attributes"] = j.attributes()
	body["id"] = id
	for range 2 {
		for _, r := range j.send("/v1/adjust", body, true) {
			j.enter(id, units, r.attempt)
		}
	}
}

func (j *job) settle() {
	body := j.budget.costing(j.actual)
	body["receipt"] = j.receipts[j.random.IntN(len(j.receipts))]
	for _, r := range j.send("/v1/settle", body, true) {
		j.callers.books.Settle(j.call, j.budget.amounts(j.key, j.actual), r.attempt)
	}
}

func (j *job) reset() {
	policies := j.budget.policies
	account := j.budget.account(policies[j.random.IntN(len(policies))], j.key)
	body := selecting(account)
	body["limit"] = account.Limit
	for _, r := range j.send("/v1/reset", body, true) {
		j.callers.books.Reset(r.attempt, account)
	}
}

// send returns the response to each attempt at a request.
func (j *job) send(path string, body object, repeatable bool) []response {
	c := j.callers
	var responses []response
	began := time.Now()
	for {
		r := c.post(j.random.Int(), path, body)
		responses = append(responses, r)
		c.mu.Lock()
		c.outcomes[r.attempt.Outcome]++
		c.mu.Unlock()
		if !r.failed || !repeatable {
			return responses
		}
		if time.Since(began) > giveUpAfter {
			c.complain("%s %v still fails after %v: %s", path, body, giveUpAfter, r.attempt.Note)
			return responses
		}
		j.pause(time.Duration(len(responses)) * maxWork)
	}
}

package auditload

import (
	"math/rand/v2"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
)

const (
	// giveUpAfter is longer than any outage that a test causes.
	giveUpAfter = 90 * time.Second
	// maxWork is the longest pause between the requests of a job.
	maxWork = 400 * time.Millisecond
)

// job is a reset, or a check with its repeats and settlements.
type job struct {
	callers *Callers
	random  *rand.Rand
	budget  Budget
	key, id string

	resets, wantsReceipt bool
	estimate, actual     int64

	call *audit.Call
	// receipts has one for each admitted attempt. Any of them settles the call.
	receipts []string
}

func (j *job) oneIn(n int) bool { return j.random.IntN(n) == 0 }

func (j *job) pause(most time.Duration) {
	time.Sleep(time.Duration(j.random.Int64N(int64(most))))
}

func (j *job) run() {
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
	body["attributes"] = object{"path": "/" + j.budget.policies[0], "customer": j.key}
	body["receipt"] = j.wantsReceipt
	repeatable := j.id != ""
	if repeatable {
		body["id"] = j.id
	}
	for _, r := range j.send("/v1/check", body, repeatable) {
		j.call = j.callers.books.Check(j.id, j.budget.amounts(j.key, j.estimate), r.attempt)
		if r.Allowed && j.wantsReceipt {
			j.receipts = append(j.receipts, r.Receipt)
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
	for _, r := range j.send("/v1/reset", selecting(account), true) {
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

package main

import (
	"bufio"
	"bytes"
	"fmt"
	"net/http"
)

// pairs is the protocol of calls that come in twos: the first returns a receipt or a lease, and
// the second hands it back. The oldest goes back first, and a pair then counts as one check.
type pairs struct {
	first *jsonAPI
	token string // what precedes the receipt or lease, in the first answer and the second request
	path  string // of the second call
	rest  string // of the second call's body, after the token
	done  string // how the second answer begins

	keep   int // how many tokens stay open
	open   []string
	closed int
}

// settlements returns checks with a receipt, each of which is settled at a lower cost.
func settlements(policy string, estimate, cost int) *pairs {
	check := checkOf(policy)
	check.after = fmt.Sprintf(`","cost":%d,"receipt":true}`, estimate)
	return &pairs{first: check, token: `"receipt":"`, path: "/v1/settle", rest: fmt.Sprintf(`","cost":%d}`, cost), done: `{"allowed":true`}
}

// leases returns calls that acquire a slot and release it.
func leases(policy string) *pairs {
	acquire := checkOf(policy)
	acquire.path = "/v1/acquire"
	return &pairs{first: acquire, token: `"lease":"`, path: "/v1/release", rest: `"}`, done: `{"released":true`}
}

// overSettlements connects a generator with receipts of its own.
func overSettlements(l *lab, s *system) (driver, error) {
	return overHTTP(settlements("default", 2, 1))(l, s)
}

// overLeases connects a generator with leases of its own.
func overLeases(l *lab, s *system) (driver, error) { return overHTTP(leases("slots"))(l, s) }

func (p *pairs) appendRequest(b []byte, next func() int64) []byte {
	if len(p.open) <= p.keep {
		return p.first.appendRequest(b, next)
	}
	second := jsonAPI{path: p.path, open: "{" + p.token + p.open[0], end: p.rest}
	p.open = p.open[1:]
	return second.appendRequest(b, next)
}

func (p *pairs) readAnswer(in *bufio.Reader) (tally, error) {
	r, err := readResponse(in)
	if err != nil {
		return tally{}, err
	}
	if r.status == http.StatusServiceUnavailable {
		return tally{refused: 1}, nil
	}
	if _, rest, isFirst := bytes.Cut(r.body, []byte(p.token)); isFirst {
		token, _, _ := bytes.Cut(rest, []byte(`"`))
		p.open = append(p.open, string(token))
		got, err := p.first.count(r.body)
		return tally{shares: got.shares}, err
	}
	if !bytes.HasPrefix(r.body, []byte(p.done)) {
		return tally{}, fmt.Errorf("not admitted, settled or released: %.400s", r.body)
	}
	p.closed++
	return tally{admitted: 1}, nil
}

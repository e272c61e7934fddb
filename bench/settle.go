package main

import (
	"bufio"
	"bytes"
	"fmt"
	"net/http"
)

// settling is the protocol of checks with a receipt, each of which is then settled at another cost.
// A check counts once it is settled.
type settling struct{ receipts []string }

var estimate = &jsonAPI{path: single.path, size: 1, before: single.before, after: `","cost":2,"receipt":true}`, signs: single.signs}

// overSettlements connects a generator with receipts of its own.
func overSettlements(l *lab, s *system) (driver, error) { return overHTTP(new(settling))(l, s) }

func (s *settling) appendRequest(b []byte, next func() int64) []byte {
	if len(s.receipts) == 0 {
		return estimate.appendRequest(b, next)
	}
	settlement := jsonAPI{path: "/v1/settle", open: `{"receipt":"` + s.receipts[0], end: `","cost":1}`}
	s.receipts = s.receipts[1:]
	return settlement.appendRequest(b, next)
}

func (s *settling) readAnswer(in *bufio.Reader) (tally, error) {
	r, err := readResponse(in)
	switch {
	case err != nil:
		return tally{}, err
	case r.status == http.StatusServiceUnavailable:
		return tally{refused: 1}, nil
	case !bytes.HasPrefix(r.body, []byte(`{"allowed":true`)):
		return tally{}, fmt.Errorf("not admitted or settled: %.400s", r.body)
	}
	_, rest, isCheck := bytes.Cut(r.body, []byte(`"receipt":"`))
	if !isCheck {
		return tally{admitted: 1}, nil
	}
	receipt, _, _ := bytes.Cut(rest, []byte(`"`))
	s.receipts = append(s.receipts, string(receipt))
	return tally{}, nil
}

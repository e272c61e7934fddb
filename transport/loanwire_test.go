package transport

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A loan and its tokens are exchanged in every protocol version.
func TestLoansOnTheWire(t *testing.T) {
	t.Parallel()
	loan := limiter.Loan{ID: limiter.HoldID{Hi: 1, Lo: 2}, Want: 300, Back: limiter.HoldID{Hi: 4, Lo: 5}, Unused: 6}
	lender := handlerFunc(func(call *limiter.Call, results []limiter.Result) Code {
		if call.Loan != loan && call.Loan != (limiter.Loan{}) {
			return CodeInvalid
		}
		results[0] = limiter.Result{Allowed: true, Lent: int32(call.Loan.Want), Remaining: 7}
		return CodeOK
	})
	for latest := uint8(minProtocol); latest <= maxProtocol; latest++ {
		_, c := pair(t, ServerOptions{Handler: lender}, oldPeer(latest))
		for _, l := range []limiter.Loan{loan, {}} { // the second reuses the buffer of the first
			asks := call(1, 1)
			want := limiter.Result{Allowed: true, Lent: int32(l.Want), Remaining: 7}
			asks.Loan = l
			if got, err := ask(c, time.Minute, asks); err != nil || got != want {
				t.Errorf("protocol %d: %+v, %v; want %+v", latest, got, err, want)
			}
		}
	}
}

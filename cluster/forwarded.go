package cluster

// Forwarded is the outcome of a call that was sent to another node.
type Forwarded string

// The outcomes of a forward, used as metric labels.
const (
	ForwardOK          Forwarded = "ok"
	ForwardRedirected  Forwarded = "redirected"
	ForwardFull        Forwarded = "full"
	ForwardUnreachable Forwarded = "unreachable"
	ForwardCancelled   Forwarded = "cancelled" // the caller did not wait
	ForwardReturned    Forwarded = "returned"  // not a check: unused tokens of a loan were returned
)

// Forwards lists every outcome.
func Forwards() []Forwarded {
	return []Forwarded{ForwardOK, ForwardRedirected, ForwardFull, ForwardUnreachable, ForwardCancelled, ForwardReturned}
}

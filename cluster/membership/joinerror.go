package membership

import (
	"strings"

	"github.com/murmurate/murmurate/internal/base/socketerr"
)

// joinExplanations maps fragments of a join error, in lower case, to its likely cause.
// memberlist keeps causes only as text. The first match applies.
var joinExplanations = []struct{ fragment, explanation string }{
	{strings.ToLower(otherShared), otherShared},
	{errOldProtocol.Error(), errOldProtocol.Error()},
	{strings.ToLower(errHTTPPort.Error()), errHTTPPort.Error()},
	{strings.ToLower(errRedisPort.Error()), errRedisPort.Error()},
	{strings.ToLower(errGRPCPort.Error()), errGRPCPort.Error()},
	{strings.ToLower(errSilentPort.Error()), errSilentPort.Error()},
	{"versions are too far apart", "runs a version too far from this node's"},
	{"could decrypt the message", otherSecret},
	{"is encrypted and encryption is not configured", onlyPeerEncrypts},
	{"remote state is not encrypted", onlyNodeEncrypts},
}

const (
	// A sealed node answers like one that has a secret.
	orSealed         = ", or it has tokens but no secret, and so lets no node join"
	otherSecret      = "has another cluster.secret" + orSealed
	onlyPeerEncrypts = "has a cluster.secret, which this node has not" + orSealed
	// A peer port also answers in plain text.
	onlyNodeEncrypts = "has no cluster.secret, or is a peer port instead of a gossip port"
	closedUnanswered = "hangs up without an answer: it has another cluster.label, or is not a gossip port"
)

// explainJoin describes why a seed could not be joined, as a phrase that follows the seed's
// name.
func explainJoin(err error) string {
	text := strings.ToLower(err.Error())
	for _, f := range joinExplanations {
		if strings.Contains(text, f.fragment) {
			return f.explanation
		}
	}
	switch {
	case socketerr.Mentions(err, socketerr.Refused):
		return "refuses the connection: nothing listens there"
	case strings.Contains(text, "timeout"), socketerr.Mentions(err, socketerr.TimedOut), socketerr.Mentions(err, socketerr.Unreachable):
		return "does not answer"
	case strings.Contains(text, "eof"), strings.Contains(text, "closed pipe"), socketerr.Mentions(err, socketerr.Reset):
		return closedUnanswered
	}
	return "cannot be joined: " + strings.Join(strings.Fields(err.Error()), " ")
}

package route

import (
	"errors"

	"github.com/murmurate/murmurate/cluster"
)

// redirect is what a member advises when it does not decide a call.
type redirect struct {
	kind   redirectKind
	holder string // for askHolder
}

type redirectKind uint8

const (
	// noRedirect means that the attempt has failed in another way.
	noRedirect redirectKind = iota
	// askHolder means that another member has the counters, or is about to.
	askHolder
	// askAgain means that the member knows no owner yet, but expects one soon.
	askAgain
	// cannotDecide means that the member has the counters, but knows no node that may decide them.
	cannotDecide
)

// redirectOf decodes the error of an attempt at member. The peer protocol and the public error type
// have only a name to express the kind.
func redirectOf(member string, err error) redirect {
	elsewhere, redirected := errors.AsType[*cluster.ElsewhereError](err)
	switch {
	case !redirected:
		return redirect{kind: noRedirect}
	case elsewhere.Holder == member:
		return redirect{kind: cannotDecide}
	case elsewhere.Holder == "":
		return redirect{kind: askAgain}
	default:
		return redirect{kind: askHolder, holder: elsewhere.Holder}
	}
}

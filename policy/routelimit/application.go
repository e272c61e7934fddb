package routelimit

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
)

const (
	// AnyPeriod is the [Identity.Period] of a limit whose rate a function chooses for each request.
	AnyPeriod = "any"
	// AddressKind is the [Identity.Kind] of a limit that counts by the client's address.
	AddressKind = "address"
	// FunctionKind is the [Identity.Kind] of a limit whose key a function returns.
	FunctionKind = "key"

	// maxIdentityWords leaves room for the hash and a number in a valid name of 64 bytes.
	maxIdentityWords = 48
)

// Identity is what a limit is known by. Nothing in it comes from
// a request, or from the names and positions of the program's functions.
type Identity struct {
	Application string
	// Method has the methods that the route declares, sorted and joined by commas. Empty: any method.
	Method string
	// Pattern is that of the route or subtree. Empty: the whole application.
	Pattern string
	// Period is the shortest period in milliseconds, or [AnyPeriod].
	Period string
	// Kind is [AddressKind], [FunctionKind] or the description of a declared key.
	Kind string
}

var identityWord = regexp.MustCompile(`[A-Za-z0-9_]+`)

// Name returns a name that policy.ValidName accepts, such as "shop-POST-login.d5bc1558d8". Limits
// with one identity are numbered from 1, and the first has no number in its name.
//
// The packages for Node.js and Python follow the same rule. The result identifies counters and
// overrides, so it must not change between releases.
func (id Identity) Name(number int) string {
	text := strings.Join([]string{id.Application, id.Method, id.Pattern, id.Period, id.Kind}, "\n")
	hash := sha256.Sum256([]byte(text))
	name := fmt.Sprintf("%s.%x", id.readable(), hash[:hashBytes])
	if number > 1 {
		name += fmt.Sprintf(".%d", number)
	}
	return name
}

// readable returns the part of the name by which an operator recognizes the limit.
func (id Identity) readable() string {
	words := identityWord.FindAllString(id.Application+" "+id.Method+" "+id.Pattern, -1)
	if id.Kind != AddressKind {
		words = append(words, "by", "key")
	}
	return joinWords(words, maxIdentityWords)
}

package transport

import (
	"errors"
)

// errMalformed ends a connection: what follows a frame that cannot be read
// cannot be trusted either.
var errMalformed = errors.New("malformed frame")

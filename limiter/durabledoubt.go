package limiter

import (
	"errors"
	"fmt"
)

// ErrMaybeApplied is part of the error of a call that may have changed a durable count.
var ErrMaybeApplied = errors.New("the call may have been applied")

// MaybeApplied adds [ErrMaybeApplied] to err, unless err is nil or has it already.
func MaybeApplied(err error) error {
	if err == nil || errors.Is(err, ErrMaybeApplied) {
		return err
	}
	return fmt.Errorf("%w; %w", err, ErrMaybeApplied)
}

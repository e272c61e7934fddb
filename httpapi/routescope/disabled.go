package routescope

import (
	"os"
	"slices"
	"strings"
)

// disabledVariable turns all middleware off, for a test suite or a laptop. The npm and Python packages read it too.
const disabledVariable = "MURMURATE_DISABLED"

// DisabledWarning is what a middleware logs if it is off.
const DisabledWarning = disabledVariable + " is set, so the middleware limits no requests"

// UnclearWarning is what a middleware logs if [IsDisabledUnclear].
const UnclearWarning = "the value of " + disabledVariable + " is not understood, so limits stay on; use 1 or true to turn them off"

// IsDisabled reports whether the environment turns the middleware off. Any other value, such as 0 or false, leaves it on.
func IsDisabled() bool {
	return disabledIsOneOf("1", "true")
}

// IsDisabledUnclear reports whether the variable has a value that means neither on nor off, such as yes.
func IsDisabledUnclear() bool {
	return !disabledIsOneOf("1", "true", "", "0", "false")
}

func disabledIsOneOf(values ...string) bool {
	return slices.Contains(values, strings.ToLower(strings.TrimSpace(os.Getenv(disabledVariable))))
}

package main

import (
	"fmt"
	"strings"
)

// maxSpread is how many times its lower bound the upper bound of a ratio may be. A wider ratio has no certain digit.
const maxSpread = 5

// checkNoise returns an error if s does not support the named figure. No amount or ratio on the page can
// be negative, so one that may be is a difference below the noise, or was divided by such a difference.
func (s series) checkNoise(name string) error {
	if len(s) == 0 {
		return nil
	}
	low, high := s.interval()
	isRatio := strings.Contains(name, " / ")
	isSupported := low >= 0 // false for NaN too
	if isRatio {
		isSupported = low > 0 && high/low <= maxSpread
	}
	if !isSupported {
		return fmt.Errorf("%q is %v, which is noise: measure for longer", name, s)
	}
	return nil
}

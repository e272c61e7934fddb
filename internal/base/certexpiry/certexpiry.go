package certexpiry

import (
	"crypto/x509"
	"encoding/pem"
	"slices"
	"time"
)

// Chain returns when the first certificate of a chain expires, because a chain needs all of
// them. It is zero if data holds none.
func Chain(data []byte) time.Time {
	if ends := expiries(data); len(ends) > 0 {
		return slices.MinFunc(ends, time.Time.Compare)
	}
	return time.Time{}
}

// Bundle returns when the last of several authorities expires, because a bundle may keep
// those that were replaced. It is zero if data holds none.
func Bundle(data []byte) time.Time {
	if ends := expiries(data); len(ends) > 0 {
		return slices.MaxFunc(ends, time.Time.Compare)
	}
	return time.Time{}
}

func expiries(data []byte) (ends []time.Time) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			ends = append(ends, c.NotAfter)
		}
	}
	return ends
}

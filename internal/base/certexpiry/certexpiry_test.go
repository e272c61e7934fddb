package certexpiry

import (
	"crypto/x509"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestExpiry(t *testing.T) {
	t.Parallel()
	var file []byte
	for _, end := range []int64{3e9, 2e9, 4e9, 35e8} {
		cert, key := testkit.SelfSigned(t, func(c *x509.Certificate) { c.NotAfter = time.Unix(end, 0) })
		file = slices.Concat(file, key, cert)
	}
	if first, last := Chain(file).Unix(), Bundle(file).Unix(); first != 2e9 || last != 4e9 {
		t.Errorf("the chain expires at %d, the bundle at %d", first, last)
	}
	if !Chain(nil).IsZero() || !Bundle([]byte("no PEM")).IsZero() {
		t.Error("an expiry without a certificate")
	}
}

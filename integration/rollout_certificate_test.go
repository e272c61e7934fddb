package integration

import (
	"crypto/x509"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
)

// withPeerCertificates runs test with nodes that share a certificate, which is its own authority.
func withPeerCertificates(t *testing.T, test func(t *testing.T, h *numberedHosts, ca []byte)) {
	t.Helper()
	var cert, key []byte
	prepare := func(t *testing.T, o *murmurate.Options) {
		if cert == nil {
			cert, key = testkit.SelfSigned(t)
		}
		o.TLS = pemFiles(t, cert, key)
	}
	withNumberedHosts(t, prepare, func(t *testing.T, h *numberedHosts) { test(t, h, cert) })
}

func hasExpired(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }

func TestBadPeerCertificateIsNotLoaded(t *testing.T) {
	testkit.FullOnly(t)
	withPeerCertificates(t, func(t *testing.T, h *numberedHosts, ca []byte) {
		n1 := h.running["n1"]
		for cause, change := range map[string]func(*x509.Certificate){
			"has expired":            hasExpired,
			"is before":              func(c *x509.Certificate) { c.NotBefore = time.Now().Add(30 * time.Minute) },
			"incompatible key usage": func(c *x509.Certificate) { c.ExtKeyUsage = c.ExtKeyUsage[:1] },
		} {
			cert, key := testkit.SelfSigned(t, change)
			wantRefusal(t, n1.SetCertificates(cert, key, slices.Concat(ca, cert)), cause)
		}
		cert, key := testkit.SelfSigned(t)
		err := n1.SetCertificates(cert, key, ca)
		wantRefusal(t, err, "unknown authority")
		wantRefusal(t, err, "from an authority in cluster.tls.ca")

		h.stop("n3")
		h.start("n3", 3)
		h.wantWhole(rolloutNames...)
	})
}

func TestPeerAuthorityIsRotatedWithRestarts(t *testing.T) {
	testkit.FullOnly(t)
	withPeerCertificates(t, func(t *testing.T, h *numberedHosts, oldCert []byte) {
		oldKey := testkit.Value(os.ReadFile(h.options["n3"].TLS.Key))
		cert, key := testkit.SelfSigned(t)
		both := slices.Concat(oldCert, cert)
		for _, step := range [][3][]byte{{oldCert, oldKey, both}, {cert, key, both}, {cert, key, cert}} {
			for _, name := range rolloutNames {
				testkit.Must(t, h.running[name].SetCertificates(step[0], step[1], step[2]))
			}
			h.stop("n3")
			h.writeCertificates("n3", step[0], step[1], step[2])
			h.start("n3", 3)
			h.wantWhole(rolloutNames...)
		}
	})
}

// writeCertificates sets the files with which the named node starts.
func (h *numberedHosts) writeCertificates(name string, cert, key, ca []byte) {
	h.t.Helper()
	o := h.options[name]
	o.TLS = pemFiles(h.t, cert, key)
	o.TLS.CA += ".ca"
	testkit.Must(h.t, os.WriteFile(o.TLS.CA, ca, 0o600))
	h.options[name] = o
}

func TestDoubtfulPeerCertificateIsLoaded(t *testing.T) {
	testkit.FullOnly(t)
	withPeerCertificates(t, func(t *testing.T, h *numberedHosts, ca []byte) {
		n1 := h.running["n1"]
		// Its issuer's clock is ahead.
		cert, key := testkit.SelfSigned(t, func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Minute) })
		testkit.Must(t, n1.SetCertificates(cert, key, cert))

		// The loaded certificate is no better.
		cert, key = testkit.SelfSigned(t, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(48 * time.Hour) })
		testkit.Must(t, n1.SetCertificates(cert, key, ca))
		if expiry := n1.Status().PeerCertificateExpiry; time.Until(expiry) < 24*time.Hour {
			t.Errorf("the certificate in use expires at %v", expiry)
		}
	})
}

func TestStartWithABadPeerCertificateBlamesNoFirewall(t *testing.T) {
	testkit.FullOnly(t)
	withPeerCertificates(t, func(t *testing.T, h *numberedHosts, ca []byte) {
		h.stop("n3")
		cert, key := testkit.SelfSigned(t)
		h.writeCertificates("n3", cert, key, ca)
		n3 := h.start("n3", 3)
		time.Sleep(rolloutPatience)
		if reason := failedCondition(n3, "settled"); n3.Readiness().Ready || !strings.Contains(reason, "cluster.tls.cert") {
			t.Errorf("readiness is %+v", n3.Readiness())
		}
	})
}

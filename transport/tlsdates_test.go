package transport

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"math/big"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// clockReadings returns what a node's clock may show: the right time, and wrong ones.
func clockReadings() []time.Time {
	now := time.Now()
	return []time.Time{now, time.Unix(0, 0), now.Add(-84 * time.Hour), now.AddDate(1, 0, 0), now.AddDate(10, 0, 0)}
}

// withClock makes crypto/tls read the given time.
func withClock(config *tls.Config, now time.Time) *tls.Config {
	config.Time = func() time.Time { return now }
	return config
}

// showing makes a configuration present the given certificate at both ends.
func showing(config *tls.Config, own *tls.Certificate) *tls.Config {
	config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return own, nil }
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own, nil }
	return config
}

// certificateFrom returns a certificate that derives from a secret, after the given changes.
func certificateFrom(t *testing.T, secret string, changes ...func(*x509.Certificate)) *tls.Certificate {
	t.Helper()
	a := testkit.Value(secretAuthority(secret))
	public, private, err := ed25519.GenerateKey(rand.Reader)
	testkit.Must(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2),
		DNSNames:     []string{certificateName},
		NotBefore:    validFrom,
		NotAfter:     validUntil,
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, change := range changes {
		change(template)
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, public, a.key)
	testkit.Must(t, err)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}
}

// connectOnce returns nil if a client gets a session with a server, or else the client's error.
// It must run in a bubble.
func connectOnce(t *testing.T, server, client *tls.Config) error {
	t.Helper()
	m := newMemory()
	startServer(t, ServerOptions{Listener: m, TLS: server})
	c := startClient(t, ClientOptions{DialContext: m.dial, TLS: client})
	defer func() {
		c.Close()
		<-c.Done()
	}()
	for synctest.Wait(); !c.Reachable(); synctest.Wait() {
		if err := c.LastError(); err != nil {
			return err
		}
		time.Sleep(handshakeTimeout) // both ends of a pipe may be writing when one gives up
	}
	return nil
}

func TestSecretTLSIgnoresTheClocks(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, one := range clockReadings() {
			for _, other := range clockReadings() {
				server := withClock(secretTLS(t, "secret"), one)
				client := withClock(secretTLS(t, "secret"), other)
				if err := connectOnce(t, server, client); err != nil {
					t.Errorf("a server in %v and a client in %v: %v", one, other, err)
				}
			}
		}
	})
}

func TestSecretTLSVerifiesBothEnds(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		wrongKey := certificateFrom(t, "secret")
		wrongKey.PrivateKey = certificateFrom(t, "secret").PrivateKey
		onlyFor := func(use x509.ExtKeyUsage) *tls.Certificate {
			return certificateFrom(t, "secret", func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{use} })
		}
		peerWith := func(own *tls.Certificate) *tls.Config { return showing(secretTLS(t, "secret"), own) }
		good := secretTLS(t, "secret")

		testkit.Must(t, connectOnce(t, good, peerWith(certificateFrom(t, "secret"))))
		for name, bad := range map[string]*tls.Certificate{
			"of another secret": certificateFrom(t, "another"),
			"only for servers":  onlyFor(x509.ExtKeyUsageServerAuth),
			"without its key":   wrongKey,
		} {
			if connectOnce(t, good, peerWith(bad)) == nil {
				t.Errorf("a server accepts a certificate %s", name)
			}
		}

		testkit.Must(t, connectOnce(t, peerWith(certificateFrom(t, "secret")), good))
		for name, bad := range map[string]*tls.Certificate{
			"of another secret": certificateFrom(t, "another"),
			"for another name":  certificateFrom(t, "secret", func(c *x509.Certificate) { c.DNSNames = []string{"another.invalid"} }),
			"only for clients":  onlyFor(x509.ExtKeyUsageClientAuth),
			"without its key":   wrongKey,
		} {
			if connectOnce(t, peerWith(bad), good) == nil {
				t.Errorf("a client accepts a certificate %s", name)
			}
		}
	})
}

// A resumed session would skip the certificates, and crypto/tls compares its age with the clock.
func TestSecretTLSResumesNoSession(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server := secretTLS(t, "secret")
		client := secretTLS(t, "secret")
		client.SessionTicketsDisabled = false
		client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		testkit.Must(t, connectOnce(t, server, client))
		if _, cached := client.ClientSessionCache.Get(certificateName); cached {
			t.Error("the server has issued a session ticket")
		}
	})
}

func TestOperatorsCertificatesExpire(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		i := newIssuer(t)
		old := i.of(t, 2, i).TLS()
		testkit.Must(t, connectOnce(t, old, old))

		time.Sleep(2 * time.Hour)
		fresh := i.of(t, 3, i).TLS()
		if err := connectOnce(t, old, fresh); err == nil || !strings.Contains(err.Error(), "compare the clocks") {
			t.Errorf("dialing a peer whose certificate has expired: %v", err)
		}
		if connectOnce(t, fresh, old) == nil {
			t.Error("a server accepts a certificate that has expired")
		}
	})
}

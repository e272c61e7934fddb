package transport

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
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

// certificateOf06 returns the certificate that release 0.6 issues when its clock shows now, after
// the given changes.
func certificateOf06(t *testing.T, secret string, now time.Time, changes ...func(*x509.Certificate)) *tls.Certificate {
	t.Helper()
	a := testkit.Value(secretAuthority(secret))
	public, private, err := ed25519.GenerateKey(rand.Reader)
	testkit.Must(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2),
		DNSNames:     []string{certificateName},
		NotBefore:    now.Add(-24 * time.Hour),
		NotAfter:     now.Add(72 * time.Hour),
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

// configOf06 returns the configuration of release 0.6, which leaves all checks to crypto/tls.
func configOf06(t *testing.T, secret string, now time.Time) *tls.Config {
	t.Helper()
	trusted := x509.NewCertPool()
	trusted.AddCert(testkit.Value(secretAuthority(secret)).certificate)
	config := &tls.Config{ServerName: certificateName, RootCAs: trusted, ClientCAs: trusted, ClientAuth: tls.RequireAndVerifyClientCert}
	return withClock(showing(config, certificateOf06(t, secret, now)), now)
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

// connectBothWays lets each configuration dial the other.
func connectBothWays(t *testing.T, a, b *tls.Config) error {
	t.Helper()
	return errors.Join(connectOnce(t, a, b), connectOnce(t, b, a))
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

func TestSecretTLSIgnoresTheDatesOf06(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, issued := range clockReadings() {
			for _, secret := range []string{"primary", "secondary"} {
				rotating := testkit.Value(RotatingSecretTLS("primary", "secondary"))
				old := showing(secretTLS(t, "primary"), certificateOf06(t, secret, issued))
				if err := connectBothWays(t, rotating, old); err != nil {
					t.Errorf("issued in %v from the %s secret: %v", issued, secret, err)
				}
			}
		}
	})
}

func TestRelease06AcceptsTheCertificateAtAnyDate(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		current := secretTLS(t, "secret")
		for _, now := range clockReadings() {
			if err := connectBothWays(t, current, configOf06(t, "secret", now)); err != nil {
				t.Errorf("0.6 in %v: %v", now, err)
			}
		}
	})
}

func TestSecretTLSChecksAllButTheDates(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		issue := func(change func(*x509.Certificate)) *tls.Certificate {
			return certificateOf06(t, "secret", time.Now(), change)
		}
		onlyFor := func(use x509.ExtKeyUsage) *tls.Certificate {
			return issue(func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{use} })
		}
		wrongKey := certificateOf06(t, "secret", time.Now())
		wrongKey.PrivateKey = certificateOf06(t, "secret", time.Now()).PrivateKey

		for name, bad := range map[string]*tls.Certificate{
			"of another secret": certificateOf06(t, "another", time.Now()),
			"for another name":  issue(func(c *x509.Certificate) { c.DNSNames = []string{"another.invalid"} }),
			"only for servers":  onlyFor(x509.ExtKeyUsageServerAuth),
			"only for clients":  onlyFor(x509.ExtKeyUsageClientAuth),
			"without its key":   wrongKey,
		} {
			good := secretTLS(t, "secret")
			peer := showing(secretTLS(t, "secret"), bad)
			if connectOnce(t, good, peer) == nil {
				t.Errorf("a server accepts a certificate %s", name)
			}
			if connectOnce(t, peer, good) == nil {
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

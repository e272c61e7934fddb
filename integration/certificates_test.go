package integration

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
)

// A cluster changes the authority of its certificates while it runs, by the
// order that SetCertificates names, and who comes later has the new ones only.
func TestPeerCARotation(t *testing.T) {
	t.Parallel()
	oldCert, oldKey := testkit.SelfSigned(t)
	cert, key := testkit.SelfSigned(t)
	var cluster []*murmurate.Node
	join := func(f murmurate.TLSFiles) *murmurate.Node {
		o := murmurate.Options{Name: fmt.Sprint("n", len(cluster)), Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0", TLS: f}
		if len(cluster) > 0 {
			o.Join = []string{cluster[0].GossipAddr().String()}
		}
		n := start(t, o)
		cluster = append(cluster, n)
		return n
	}
	allReached := func() bool {
		return !slices.ContainsFunc(cluster, func(n *murmurate.Node) bool {
			members := n.Members()
			if len(members) != len(cluster) {
				return true
			}
			for _, m := range members {
				if !m.Reachable {
					return true
				}
			}
			return false
		})
	}
	join(pemFiles(t, oldCert, oldKey))
	join(pemFiles(t, oldCert, oldKey))
	testkit.Eventually(t, "the two nodes to reach each other", allReached)
	for _, step := range [][3][]byte{
		{oldCert, oldKey, slices.Concat(oldCert, cert)},
		{cert, key, slices.Concat(oldCert, cert)},
		{cert, key, cert},
	} {
		for _, n := range cluster {
			if err := n.SetCertificates(step[0], step[1], step[2]); err != nil {
				t.Fatal(err)
			}
		}
	}
	if !allReached() {
		t.Error("a session has ended with its certificates")
	}
	join(pemFiles(t, cert, key))
	testkit.Eventually(t, "the third to reach all, and to be reached", allReached)
}

func TestSetCertificatesFailsWithoutTLS(t *testing.T) {
	t.Parallel()
	cert, key := testkit.SelfSigned(t)
	n := start(t, murmurate.Options{Alone: true})
	if err := n.SetCertificates(cert, key, cert); err == nil {
		t.Error("a node that has no certificates has got some")
	}
}

// The fault to prevent: broken TLS between peers silently admitted everything.
func TestUntrustedPeerCertificateIsReported(t *testing.T) {
	t.Parallel()
	var log testkit.Log
	options := func(name string) murmurate.Options {
		cert, key := testkit.SelfSigned(t)
		return murmurate.Options{Name: name, Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0", TLS: pemFiles(t, cert, key)}
	}
	first := options("n1")
	second := options("n2")
	first.Logger = slog.New(slog.NewTextHandler(&log, nil))
	n := start(t, first)
	second.Join = []string{n.GossipAddr().String()}
	start(t, second)
	testkit.Eventually(t, "the log to name the cause", func() bool { return strings.Contains(log.String(), "certificate") })
	testkit.Eventually(t, "readiness to say so", func() bool {
		return slices.ContainsFunc(n.Readiness().Conditions, func(c cluster.Condition) bool { return c.Name == "peers" && !c.OK })
	})
	for i := range 20 { // keys of both
		admitted := 0
		for range 30 {
			if d, _ := n.Take(t.Context(), fmt.Sprint("k", i), hourly(10)); d.Allowed {
				admitted++
			}
		}
		if admitted > 15 {
			t.Errorf("k%d was admitted %d times by a limit of 10", i, admitted)
		}
	}
}

// pemFiles writes a certificate that is its own authority.
func pemFiles(t *testing.T, cert, key []byte) murmurate.TLSFiles {
	t.Helper()
	dir := t.TempDir()
	f := murmurate.TLSFiles{Cert: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem"), CA: filepath.Join(dir, "cert.pem")}
	for name, text := range map[string][]byte{f.Cert: cert, f.Key: key} {
		if err := os.WriteFile(name, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return f
}

package server

import (
	"strings"
	"testing"
	"time"
)

func TestReloadKeepsAValidPeerCertificate(t *testing.T) {
	t.Parallel()
	p := newPEMs(t, 1)
	f, _, _ := followed(t, onePolicy+"cluster: {tls: {"+p.settings()+", ca: "+p.cert+"}}\n")
	loaded := f.node.Status().PeerCertificateExpiry

	p.issue(2, -time.Minute)
	f.reload("test")
	if c := f.reloads.condition(); c.OK || !strings.Contains(c.Detail, "has expired") || !strings.Contains(c.Detail, "cluster.tls.cert") {
		t.Errorf("readiness: %+v", c)
	}
	if got := f.node.Status().PeerCertificateExpiry; !got.Equal(loaded) {
		t.Errorf("the certificate in use expires at %v, want %v", got, loaded)
	}

	p.issue(3, 2*time.Hour)
	f.reload("test")
	if got := f.node.Status().PeerCertificateExpiry; !got.After(loaded) || !f.reloads.condition().OK {
		t.Errorf("after the renewal, it expires at %v: %+v", got, f.reloads.condition())
	}
}

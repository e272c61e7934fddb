package doctor

import (
	"encoding/base64"
	"encoding/hex"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestGuessable(t *testing.T) {
	t.Parallel()
	for _, secret := range []string{
		"x7Kq2mZp9w", "replace-with-the-cluster-secret", "changemechangeme", "CHANGE_ME_CHANGE_ME", "my-super-secret-key",
		"0123456789abcdef0123456789abcdef", "check-0123456789", "aaaaaaaaaaaaaaaaaaaa", "${RATE_LIMITER_GOSSIP_KEY}",
	} {
		if !guessable(secret) {
			t.Errorf("%q passes", secret)
		}
	}
	random := rand.NewChaCha8([32]byte{})
	raw := make([]byte, 12)
	for range 1000 {
		random.Read(raw)
		for _, secret := range []string{hex.EncodeToString(raw[:8]), base64.URLEncoding.EncodeToString(raw), "admin-token-" + hex.EncodeToString(raw)} {
			if guessable(secret) {
				t.Errorf("%q does not pass", secret)
			}
		}
	}
}

func TestProxies(t *testing.T) {
	t.Parallel()
	for network, want := range map[string]int{
		"0.0.0.0/0": 1, "::/0": 1, "128.0.0.0/1": 1, "2000::/3": 1,
		"10.0.0.0/8": 0, "fc00::/7": 0, "104.16.0.0/13": 0, "127.0.0.1/32": 0,
	} {
		if got := Proxies([]netip.Prefix{netip.MustParsePrefix(network)}); len(got) != want {
			t.Errorf("%s: %v", network, got)
		}
	}
}

func TestMemory(t *testing.T) {
	t.Parallel()
	for m, want := range map[Memory]string{
		{MaxKeys: 10, KeysThatFit: 10, Limited: true}: "",
		{MaxKeys: 11, KeysThatFit: 10, Limited: true}: Warning,
		{MaxKeys: 10, KeysThatFit: 10}:                Note,
		{MaxKeys: 11, KeysThatFit: 10}:                Warning,
	} {
		got := ""
		for _, f := range m.Findings() {
			got += f.Level
		}
		if got != want {
			t.Errorf("%+v: %q, want %q", m, got, want)
		}
	}
}

func TestOlderMemberIsComparedOnlyByGossip(t *testing.T) {
	t.Parallel()
	withDisk := Examination{HasDisk: true}
	r := NewReport([]Member{
		{Name: "a", Owner: true, Version: "v0.5.0", Policies: 1, Examination: withDisk},
		{Name: "b", Owner: true, Version: "v0.5.0", Policies: 1, Examination: withDisk},
		{Name: "c", Owner: true, Version: "v0.4.0", Policies: 1, NotExamined: "old"},
	})
	if len(r.Findings) != 1 || !strings.HasSuffix(r.Findings[0].Problem, "v0.4.0 on c; v0.5.0 on a, b") || r.NotExamined["c"] != "old" {
		t.Errorf("%+v", r)
	}
}

func TestDistantMembersShareOneFinding(t *testing.T) {
	t.Parallel()
	r := NewReport([]Member{
		{Name: "ams", Owner: true, Distance: 80400 * time.Microsecond},
		{Name: "iad1", Owner: true, Self: true},
		{Name: "iad2", Owner: true},
		{Name: "ord", Distance: 20 * time.Millisecond, NotExamined: "old"},
	})
	if len(r.Findings) != 1 {
		t.Fatalf("%+v", r)
	}
	f := r.Findings[0]
	if strings.Join(f.Nodes, " ") != "ams ord" || !strings.Contains(f.Problem, "from iad1") || !strings.HasSuffix(f.Problem, " 80ms") {
		t.Errorf("%+v", f)
	}
}

package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"testing"
)

func TestListensOnNetwork(t *testing.T) {
	for seed, want := range map[string]bool{
		"api": true, "api.test:7381": true, "_gossip._tcp.api": true, "10.0.0.1": true, "[fd00::1]:7381": true,
		"": false, "localhost:7381": false, "LocalHost.": false, "a.localhost": false, "0.0.0.0:7381": false,
		"127.0.0.2:7381": false, "::1": false, "[::1]": false, "[::ffff:127.0.0.1]:7381": false,
	} {
		if got := ListensOnNetwork([]string{seed}, "secret"); got != want {
			t.Errorf("%q: got %v, want %v", seed, got, want)
		}
		if ListensOnNetwork([]string{seed}, "") {
			t.Errorf("%q opens the ports without a secret", seed)
		}
	}
}

// resolverOf answers every SRV query with records and err, and knows the host a.test.
func resolverOf(records []*net.SRV, err error) *Resolver {
	return &Resolver{
		LookUpHost: func(_ context.Context, host string) ([]netip.Addr, error) {
			if host != "a.test." {
				return nil, errors.New("no such host")
			}
			return []netip.Addr{netip.MustParseAddr("fd00::1")}, nil
		},
		lookUpSRV: func(context.Context, string, string, string) (string, []*net.SRV, error) {
			return "", records, err
		},
	}
}

func TestResolveSRV(t *testing.T) {
	live := &net.SRV{Target: "a.test.", Port: 9000}
	gone := &net.SRV{Target: "gone.test.", Port: 9000}
	for name, c := range map[string]struct {
		port    string
		records []*net.SRV
		err     error
		want    string
	}{
		"every priority":     {records: []*net.SRV{live, {Target: "a.test.", Port: 9001, Priority: 9}}, want: "[[fd00::1]:9000 [fd00::1]:9001]"},
		"duplicates":         {records: []*net.SRV{live, live}, want: "[[fd00::1]:9000]"},
		"one target is gone": {records: []*net.SRV{gone, live}, want: "[[fd00::1]:9000]"},
		"one is malformed":   {records: []*net.SRV{live}, err: errors.New("invalid names"), want: "[[fd00::1]:9000]"},
		"all are gone":       {records: []*net.SRV{gone}, want: "cannot be resolved: no such host"},
		"no answer":          {err: errors.New("timeout"), want: "cannot be resolved: timeout"},
		"not offered":        {records: []*net.SRV{{Target: ".", Port: 1}, {Target: "a.test."}}, want: "has no SRV record with a host and a port"},
		"with a port":        {port: ":7381", want: "cannot be resolved (remove the port to use SRV records): no such host"},
	} {
		result := resolverOf(c.records, c.err).Resolve(t.Context(), []string{"_gossip._tcp.api.test" + c.port}, 7381)[0]
		got := fmt.Sprint(result.Addresses)
		if result.Err != nil {
			got = result.Err.Error()
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestLargeSRVSetIsSampled(t *testing.T) {
	var records []*net.SRV
	for i := range uint16(2 * maxSRVTargets) {
		records = append(records, &net.SRV{Target: "a.test.", Port: 9000 + i})
	}
	seen := make(map[netip.AddrPort]bool)
	for range 100 {
		found := resolverOf(records, nil).Resolve(t.Context(), []string{"_gossip._tcp.api.test"}, 0)[0].Addresses
		if len(found) != maxSRVTargets {
			t.Fatalf("resolved %d targets, want %d", len(found), maxSRVTargets)
		}
		for _, address := range found {
			seen[address] = true
		}
	}
	if len(seen) != len(records) {
		t.Errorf("only %d of %d targets were ever chosen", len(seen), len(records))
	}
}

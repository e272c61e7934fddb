package main

import "testing"

func TestOnlyOwnersAreOutOfReach(t *testing.T) {
	t.Parallel()
	for want, m := range map[string]memberStatus{
		"yes": {State: "active", Role: "owner", Owned: 0.5, Reachable: true},
		"no":  {State: "active", Role: "owner", Owned: 0.5},
		"-":   {State: "active", Role: "client"},
	} {
		if got := m.reach(); got != want {
			t.Errorf("%+v: %q, want %q", m, got, want)
		}
	}
}

func TestALostOwnerWithoutKeysIsNotShownAsAClient(t *testing.T) {
	t.Parallel()
	for role, want := range map[string]string{"owner": "no", "client": "-"} {
		m := memberStatus{State: "active", Role: role}
		if got := m.reach(); got != want {
			t.Errorf("%s: %q, want %q", role, got, want)
		}
	}
}

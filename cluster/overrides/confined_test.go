package overrides

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster/overrides/internal/replica"
)

// confinedOf starts a node in a cluster, or in none if that is 0. Values that begin with "reset" are confined.
func confinedOf(t *testing.T, node string, cluster uint64, d *disk) *Overrides {
	t.Helper()
	o := Options{Node: node, Confined: func(value []byte) bool { return bytes.HasPrefix(value, []byte("reset")) }}
	if d != nil {
		o.Store = d
		o.Saved = d.saved()
	}
	m := startOverrides(t, o)
	if cluster != 0 {
		m.Enter(cluster, true)
	}
	return m
}

// wantValue checks a subject at each node. An empty value stands for no record.
func wantValue(t *testing.T, subject int, want string, nodes ...*Overrides) {
	t.Helper()
	for _, m := range nodes {
		if got, _ := m.Get(numbered(subject)); string(got.Value) != want {
			t.Errorf("%s has %q for subject %d, want %q", m.o.Node, got.Value, subject, want)
		}
	}
}

// A message without a header does not say in which cluster its records were made.
func TestAConfinedRecordWithoutAHeaderIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member := confinedOf(t, "member", 1, nil)
		old := overridesOf(t, "old", nil)
		set(t, old, 1, "reset", 0)
		set(t, old, 2, "blocked", 0)
		replicate(t, old, member)
		wantValue(t, 1, "", member)
		wantValue(t, 2, "blocked", member)
	})
}

func TestAStrangerGivesUpItsConfinedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := new(disk)
		member := confinedOf(t, "member", 1, nil)
		stranger := confinedOf(t, "stranger", 2, d)
		set(t, member, 1, "reset of the cluster", 0)
		time.Sleep(time.Second)
		set(t, stranger, 1, "reset of the stranger", 0)
		set(t, stranger, 2, "reset of the stranger", 0)
		set(t, stranger, 3, "blocked", 0)

		replicate(t, stranger, member)
		replicate(t, member, stranger)
		wantValue(t, 1, "reset of the cluster", member)
		wantValue(t, 1, "reset of the stranger", stranger)
		wantValue(t, 3, "blocked", member)

		if !stranger.Enter(1, false) {
			t.Error("the stranger has withdrawn nothing")
		}
		if err := stranger.Flush(); err != nil {
			t.Fatal(err)
		}
		restarted := confinedOf(t, "restarted", 1, d)
		replicate(t, stranger, member)
		replicate(t, restarted, member)
		wantValue(t, 1, "reset of the cluster", member, stranger, restarted)
		wantValue(t, 2, "", member, stranger, restarted)
	})
}

func TestAnAwaitedNodeBringsItsConfinedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member := confinedOf(t, "member", 1, nil)
		awaited := confinedOf(t, "awaited", 2, nil)
		set(t, awaited, 1, "reset", 0)
		message, sent := awaited.Since(nil, 0, 200)
		if err := member.Merge(message); err != nil {
			t.Fatal(err)
		}
		wantValue(t, 1, "", member)

		if awaited.Enter(1, true) {
			t.Error("the node has withdrawn a record")
		}
		message, _ = awaited.Since(nil, sent, 200) // on the same connection
		if err := member.Merge(message); err != nil {
			t.Fatal(err)
		}
		wantValue(t, 1, "reset", member, awaited)
	})
}

func TestANewNodeHasConfinedRecordsBeforeItJoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member := confinedOf(t, "member", 1, nil)
		newcomer := confinedOf(t, "newcomer", 0, nil)
		set(t, member, 1, "reset 1", 0)
		set(t, newcomer, 2, "reset 2", 0)
		replicate(t, member, newcomer)
		wantValue(t, 1, "reset 1", newcomer)

		if newcomer.Enter(1, false) {
			t.Error("the node has withdrawn a record")
		}
		replicate(t, newcomer, member)
		wantValue(t, 1, "reset 1", member, newcomer)
		wantValue(t, 2, "reset 2", member, newcomer)
	})
}

// A client follows whichever owner it asks, which can be a stranger for a moment.
func TestConfinedRecordsReturnWithTheirCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := confinedOf(t, "client", 1, nil)
		stranger := confinedOf(t, "stranger", 2, nil)
		set(t, client, 1, "reset of the cluster", 0)
		time.Sleep(time.Second)
		set(t, stranger, 1, "reset of the stranger", 0)
		replicate(t, stranger, client)

		client.Enter(2, false)
		wantValue(t, 1, "reset of the stranger", client)
		client.Enter(1, false)
		wantValue(t, 1, "reset of the cluster", client)
	})
}

// A new node can hear from two clusters. That the reset of one replaces the other's there means nothing to them.
func TestANewNodeEndsNoConfinedRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member := confinedOf(t, "member", 1, nil)
		stranger := confinedOf(t, "stranger", 2, nil)
		newcomer := confinedOf(t, "newcomer", 0, nil)
		set(t, member, 1, "reset of the cluster", 0)
		time.Sleep(time.Second)
		set(t, stranger, 1, "reset of the stranger", 0)
		replicate(t, member, newcomer)
		replicate(t, stranger, newcomer)

		newcomer.Enter(1, false)
		replicate(t, newcomer, member)
		wantValue(t, 1, "reset of the cluster", member, newcomer)
	})
}

// The stranger has forgotten a removal that is later than the cluster's record. It must not take that
// record for a removed one, and tell the cluster so.
func TestAStrangerEndsNoConfinedRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member := confinedOf(t, "member", 1, nil)
		stranger := confinedOf(t, "stranger", 2, nil)
		set(t, member, 1, "reset", 0)
		time.Sleep(time.Second)
		set(t, stranger, 2, "blocked", time.Second)
		time.Sleep(replica.TombstoneLife + time.Hour)

		replicate(t, member, stranger)
		stranger.Enter(1, false)
		replicate(t, stranger, member)
		wantValue(t, 1, "reset", member, stranger)
	})
}

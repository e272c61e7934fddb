package compat

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// tombstonesGone is longer than a node keeps the tombstone of a removed override.
const tombstonesGone = 26 * time.Hour

// An override was removed after n2 had left. A day later, only the notes of data format 7 on n1's disk say
// so, while n2's disk still has the override.
func TestSavedEndedOverrides(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		synctest.Test(t, recordEndedOverrides)
		return
	}
	eachRecording(t, "ended-overrides.zip", func(t *testing.T, file string) {
		time.Sleep(tombstonesGone)
		c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{plan}})
		dir := unzip(t, file)
		startNodes(c, dir, []string{"n1"})
		time.Sleep(2 * time.Minute) // in which it drops the tombstone
		startNodes(c, dir, []string{"n2"})
		for _, n := range c.Nodes() {
			for key, want := range map[string]bool{"kept": true, "removed": false} {
				_, found, err := n.Override("plan", key)
				if err != nil || found != want {
					t.Errorf("%s has an override for %s: %t (%v), want %t", n.Name(), key, found, err, want)
				}
			}
		}
	})
}

func recordEndedOverrides(t *testing.T) {
	dir := t.TempDir()
	c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{plan}})
	startNodes(c, dir, nodeNames[:2])
	n := c.Node("n1")
	for _, key := range []string{"kept", "removed"} {
		testkit.Value(n.SetOverride("plan", key, policy.Override{Blocked: true}, 0))
	}
	time.Sleep(5 * time.Second)
	c.Stop("n2")

	testkit.Value(n.RemoveOverride("plan", "removed"))
	synctest.Sleep(time.Minute)
	recordDirectory(t, dir, "ended-overrides.zip")
}

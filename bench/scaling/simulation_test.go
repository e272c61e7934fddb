package main

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/hotkey"
)

func TestHotKeysSaveHopsAndAdmitNoMore(t *testing.T) {
	of := setting{nodes: 5, keys: 1000, perNode: 5000, lasts: 2 * time.Second}
	with, err := simulate(of)
	of.hot = hotkey.Options{NoLoans: true, NoDenials: true}
	without, other := simulate(of)
	if err := errors.Join(err, other); err != nil {
		t.Fatal(err)
	}
	if hops := float64(without.hops) / float64(without.checks); math.Abs(hops-0.8) > 0.01 {
		t.Errorf("%.2f hops per check, where four of five nodes are not the owner", hops)
	}
	if with.excess+without.excess > 0 || with.hops > without.hops*3/4 || with.admitted < with.due*97/100 {
		t.Errorf("with hot keys %+v, without %+v", with, without)
	}
}

// Package failing has tests that fail on purpose, for TestLoggedCommandRepeatsTheTest.
package failing

import (
	"flag"
	"os"
	"testing"
	"testing/synctest"

	"github.com/murmurate/murmurate/internal/testkit"
)

// trace has the name of a flag of "go test".
var trace = flag.String("trace", "", "a text to log")

// tagged is true with the build tag "extra".
var tagged bool

func TestQuick(t *testing.T) {
	t.Log("ran:", testkit.Pick(t, "small", "large"))
	t.Run("slow", func(t *testing.T) {
		testkit.FullOnly(t)
		t.Log("ran: slow subtest")
	})
	synctest.Test(t, func(t *testing.T) {
		testkit.LogCommandOnFailure(t)
		t.Fail()
	})
}

func TestSlow(t *testing.T) {
	t.Run("it's (a|b) $1", func(t *testing.T) {
		testkit.FullOnly(t)
		t.Error("ran:", tagged, testing.Short(), os.Getenv("E2E_TEXT"), os.Getenv("TESTCLUSTER_SEED"), *trace)
	})
}

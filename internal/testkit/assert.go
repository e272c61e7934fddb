package testkit

import (
	"testing"
	"time"
)

// Timeout bounds a wait for something that must happen. It leaves room for a busy machine.
const Timeout = 30 * time.Second

// Must fails the test at the first error that is not nil.
func Must(t testing.TB, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// Value returns v, and panics if err is not nil. It wraps a call inside an expression.
func Value[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Eventually polls done until it returns true, and fails the test after [Timeout]. It works on
// real time and in a synctest bubble.
func Eventually(t testing.TB, what string, done func() bool) {
	t.Helper()
	deadline := time.Now().Add(Timeout)
	for pause := time.Millisecond; !done(); pause = min(2*pause, 10*time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out after %v waiting for: %s", Timeout, what)
		}
		time.Sleep(pause)
	}
}

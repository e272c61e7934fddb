// Package checkout tests that a clone and its tools work whatever the machine has set up: its
// settings for git, and its own versions of the programs that .ci/install pins.
package checkout

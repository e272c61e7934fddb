// Package upgrade tests upgrades and rollbacks with the binaries of earlier releases, which it
// builds from the git history.
package upgrade

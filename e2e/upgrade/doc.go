// Package upgrade tests the upgrade from the last release, the rollback to it, and clusters of both
// versions. It builds that release from the git history.
//
// The data of earlier releases is tested in package compat.
package upgrade

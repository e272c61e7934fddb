// Package lanes checks that CI runs every test. It reads the go test commands of the lanes and of the
// nightly jobs, and compares them with the tests in the source and on the evidence page.
package lanes

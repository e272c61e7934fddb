// Package metrictap lets the dashboard read the counters of package observe, so that a check
// is not counted twice and observe need not export them.
package metrictap

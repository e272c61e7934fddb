// Package load makes calls, at a steady rate or as fast as they are answered, and measures
// how long they take.
package load

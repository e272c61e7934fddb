// Package algos lists the properties of each limiter.Algorithm. Code that treats a group of algorithms
// alike asks for the property that defines the group.
//
// Code that depends on the arithmetic or the stored state of each algorithm switches over all of them
// instead. This package's tests fail if such a switch lacks an algorithm, even if it has a default.
package algos

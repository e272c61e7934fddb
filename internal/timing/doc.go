// Package timing has the durations on which several parts of a cluster must agree, such as how long
// one node resends a call and how long another remembers it.
//
// A duration that follows from another is computed from it. Where only their order matters, the
// compiler checks that. A duration that concerns one package alone belongs in that package.
package timing

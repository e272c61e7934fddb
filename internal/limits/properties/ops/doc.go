// Package ops lists the properties of each limiter.Op. Code that treats a group of operations alike
// asks for the property that defines the group.
package ops

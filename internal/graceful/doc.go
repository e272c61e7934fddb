// Package graceful runs an application's HTTP server beside a node, and stops the two in the
// order that loses neither requests nor counters. murmurate.Node.Serve documents the behavior.
package graceful

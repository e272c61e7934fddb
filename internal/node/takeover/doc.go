// Package takeover tells the dashboard which keys a node decides in place of other members,
// so that no public package need export that.
package takeover

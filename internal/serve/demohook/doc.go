// Package demohook lets "murmurate demo" crash its nodes and add controls to their dashboards,
// so that no public package need export that. Nothing else may use it.
package demohook

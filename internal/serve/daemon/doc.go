// Package daemon runs a node from a configuration: its listeners, HTTP API, metrics, reloads and
// shutdown. Package server is its documented public face.
//
// [Start] opens the listeners (endpoint.go, services.go), starts the node (metrics.go) and then
// serves the API (api.go). reload.go applies a changed configuration, and drain.go stops the parts.
package daemon

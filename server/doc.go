// Package server turns a configuration file into a running node. It is what
// "murmurate serve" runs, for programs that want the same in their own process.
//
// [Start] reads the file and the MURMURATE_ environment variables, opens the HTTP
// listeners and joins the cluster. From then on the server reloads the file when it
// changes, and serves checks, administration, health probes and metrics. The program
// limits its own requests with [Server.Middleware] or [Server.Node], and can mount the
// HTTP API on its own listener with [Server.Handler]. [Server.Close] hands the node's
// counters to the others and leaves the cluster.
//
// The listeners for Redis clients and for Envoy (redis.listen and grpc.listen) are linked
// only into programs that import packages server/redis and server/envoy.
//
// Start opens the listeners (endpoint.go, services.go), starts the node (metrics.go) and then
// serves the API (api.go). reload.go applies a changed configuration, and drain.go stops the parts.
//
// Only [Server.Serve] handles signals. The package does not tune the garbage collector or register
// anything globally. It links viper and the Prometheus client; a program that needs neither
// can use [murmurate.Start] and package httpapi directly.
package server

// Package envoy adds Envoy's rate limit service to package server. Import it for its side effect:
//
//	import _ "github.com/murmurate/murmurate/server/envoy"
//
// A server then answers ShouldRateLimit on grpc.listen, with the tokens and certificates of its
// HTTP API, and adds /json and /healthcheck to that API. The rules come from grpc.domains_dir or
// grpc.xds. The package exports nothing. It is separate so that other programs do not link gRPC.
package envoy

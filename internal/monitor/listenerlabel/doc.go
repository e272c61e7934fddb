// Package listenerlabel names the traffic of the Redis and Envoy listeners in the places that
// otherwise show a policy's name: metrics, the dashboard and the top keys.
//
// Every label contains a colon, which no policy's name can.
package listenerlabel

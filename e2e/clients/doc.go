// Package clients tests the built program with its callers: gateways, browsers, Redis libraries,
// the npm and Python packages, and the programs of the guides.
package clients

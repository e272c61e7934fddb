// Package dashboard holds the pages of the dashboard and serves them below /ui/.
//
// The pages are ES modules in static/, embedded as they are: there is no build step. They
// get their data from /ui/api/ and /v1/, which other packages serve and protect. The files
// themselves say nothing about a cluster, so they need no token.
//
// The libraries in static/lib are unmodified copies of the npm packages that package.json
// pins. "npm run vendor" copies them, and "npm run lint" verifies them and checks the rest.
package dashboard

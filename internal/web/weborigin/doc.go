// Package weborigin parses the origins that CORS settings name, so that the
// configuration and the HTTP layer accept the same ones. It also recognizes the
// requests of a web page that has pointed its own name at a loopback address.
package weborigin

// Package usagelist has the formats of GET /v1/usage: its query, its JSON pages and its CSV. The HTTP
// API, the Go client and the command line share them.
//
// A list can have millions of rows, so the writers append to the caller's buffer and use no reflection.
package usagelist

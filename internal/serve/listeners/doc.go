// Package listeners connects package server to its optional listeners, so that it need not
// link them.
//
// Packages server/redis and server/envoy [Register] themselves when they are imported, as
// database drivers do. The server calls [Open] and binds the address before its node joins the
// cluster. It then starts the [Service], passes reloads on to it, and shuts it down before the
// node closes.
package listeners

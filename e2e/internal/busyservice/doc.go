// Busyservice is an application whose handlers use the CPU, as a password check does. Its command
// line and output follow "murmurate serve", so that one harness starts both.
//
//	POST /login?user=KEY&rounds=N   hashes N times, if the user has one of 4 logins an hour left
//	POST /free?rounds=N             hashes N times, without a limit
//	POST /browse?user=KEY           does nothing, up to 1,000 times a minute
//
// The header Decided-By of an admitted login names the source of the decision.
//
// It embeds a node with default settings. With --daemons it uses the Go client instead, and with
// --config it embeds a whole server.
package main

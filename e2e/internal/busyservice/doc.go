// Busyservice is an application whose handlers use the CPU, as a password check does. It embeds a
// node with default settings, or uses the Go client if it has the flag --daemons. Its command line
// and output follow "murmurate serve", so that one harness starts both.
//
//	POST /login?user=KEY&rounds=N   hashes N times, if the user has one of 4 logins an hour left
//	POST /free?rounds=N             hashes N times, without a limit
//
// The header Decided-By of an admitted login names the source of the decision.
package main

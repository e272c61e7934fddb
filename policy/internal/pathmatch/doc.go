// Package pathmatch matches the path of a request against patterns such as /v1/{tenant}/**.
//
// Servers disagree on what a path such as /a/..;/b means, and a client must not evade a limit by
// choosing a spelling. So [Readings.Parse] lists every normalized path that some server may read it as.
// An ordinary path is its own only reading, and parsing it allocates nothing.
//
// A reading can have aliases, which PHP or Rails route to the same handler: /login is one of
// /index.php/login and of /login.json.
//
// A policy calls [Matcher.Find], for which one matching reading or alias is enough, and builds its key
// from the [Captures]. An exemption calls [Matcher.MatchStrictly], which needs all readings to match.
package pathmatch

// Package jwtauth verifies JSON Web Tokens and reads their claims.
//
// [Verifier.Verify] first looks for a token's hash in a bounded cache. On a miss it
// picks the keys that fit the token's issuer, algorithm and key ID, and has
// github.com/golang-jwt/jwt check the signature. Each key is tied to the algorithms
// of its type, so a public key is never used as an HMAC secret. Expiry is checked on
// every call, cached or not.
//
// Keys are fixed, or come from a [Remote] key set that a goroutine refreshes. Nothing
// in a token chooses a URL or supplies a key. Encrypted tokens and revocation lists
// are not supported.
package jwtauth

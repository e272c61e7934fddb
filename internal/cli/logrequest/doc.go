// Package logrequest presents the records of an access log to policies, as /gateway
// would present the requests.
//
// There are two differences. A record has attributes, such as the authenticated user,
// which a gateway does not send. And it has no token claims: a logged token has usually
// expired, so jwt:CLAIM counts as absent.
package logrequest

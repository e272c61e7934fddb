// Package doctor has the rules by which `murmurate doctor` and `murmurate config validate` find what
// is unsafe in production.
//
// Each member examines itself. It turns its failed readiness conditions into findings with
// [Condition], and adds those of its settings: [Node], [Access], [Proxies] and [Memory]. Only the
// findings leave the member, and none quotes a secret. The member that was asked merges them with
// [NewReport], which also compares the members. Package config applies the same rules to a file.
//
// The rules cannot see firewalls, load balancers or an application's own listeners.
package doctor

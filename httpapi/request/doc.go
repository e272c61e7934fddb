// Package request presents an HTTP request to policies, as policy.Attributes. A [ClientAddress] finds
// the client's address behind trusted proxies.
//
// Applications use some of these types under their names in package httpapi. The other names can change
// in any release.
//
// Middleware wraps its request in [Attributes], and [Key.Spellings] builds the key for policies
// that have none. The node then asks for the parts that its policies use. The address, the query,
// the token and the body are each read on first use. The body is read within a memory budget for
// the whole process, and replaced by a reader of the same content. After the decision, the
// middleware calls [Attributes.AfterReading].
//
// [Original] presents the request that a gateway asks about, which has no body. Neither type is
// safe for concurrent use.
package request

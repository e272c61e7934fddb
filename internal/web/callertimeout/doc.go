// Package callertimeout tells how long the caller of a check waits for its HTTP response.
//
// A client that times out applies its failure mode, which usually admits the request. So an overloaded
// node must refuse a check before that.
package callertimeout

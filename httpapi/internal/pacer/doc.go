// Package pacer keeps outgoing HTTP requests within a local limit and the server's. It implements
// httpapi.Transport, which documents the behavior.
//
// Each request is a [Call]. [Call.Send] waits until [Holds] releases the request's key and the node
// admits it, and then sends it. If the response asks for a pause, Send holds the key for that long,
// and tells the node, so that other processes pause too. It sends a refused request again while it
// has attempts and time left. The slots of a concurrency limit then pass to the response's body.
//
// Waiting requests are not released in any particular order.
package pacer

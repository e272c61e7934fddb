// Package scriptcache holds a node's compiled scripts, and shares them with the other members.
//
// Behind a load balancer, SCRIPT LOAD and EVALSHA reach different nodes. So a loaded script is sent
// to all members, a node that starts copies the scripts of the others, and a node that still lacks
// one asks for it. Scripts are not saved: they are lost when all nodes stop, as in Redis.
package scriptcache

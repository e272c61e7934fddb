// Package signedcost parses the costs and amounts of adjustments, which may be negative.
package signedcost

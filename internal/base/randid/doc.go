// Package randid makes the random IDs of holds, leases and receipts, and lets tests
// choose those of members.
package randid

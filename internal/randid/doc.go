// Package randid makes the random IDs of holds, leases and receipts.
package randid

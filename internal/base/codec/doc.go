// Package codec reads the fields of binary messages: peer frames, gossip
// records, stored overrides, receipts and lease tokens. It knows no message
// format, and never panics on short or malformed input.
package codec

// Package jitter makes the random choices that spread work over time and over members, in a way that
// a test can repeat. They can be predicted from their seed, so never use them for IDs or hash seeds.
package jitter

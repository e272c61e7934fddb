// Package billinganchor packs the start of a billing cycle into the Anchor of a limiter.Limit.
//
// An anchor from 1 to 31 is only a day. A cycle also has a month and a time of day, and is in UTC.
// Both are one integer, which calls, receipts, shares and stored periods carry without reading it.
package billinganchor

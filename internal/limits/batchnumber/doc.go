// Package batchnumber defines the number by which an owner recognizes a reconciled call that it has
// already applied.
//
// Package reconcile issues the numbers, and the table and the ledger record them. In between, a number
// travels in limiter.Call.Hold, as limiter.ForReconcile documents. That layout is part of the API, the
// peer protocol and the stored calls, so it never changes. Only this package converts it.
package batchnumber

// Package intent makes a request with several durable policies count in all of them or in none, even if
// the node that has received it dies between two owners.
//
// That node lists the request's calls in an intent ([New]). An owner stores the intent in the same record
// as its own call, so wherever a part of the request counts, some owner knows the other parts. If the
// request is not known to be over when its intent is due, that owner runs a [Completion]:
//
//   - A settlement is sent to the other owners.
//   - A check is voided everywhere if its node has voided it, or if a policy that fails closed has not
//     charged it. The caller cannot have been admitted then.
//   - Any other check is charged to the remaining policies. Their failure modes may have admitted it.
//
// Tickets and receipts make each of these calls safe to repeat, and a void wins over a charge in either
// order. So completions can overlap with each other, and with a node that has only stalled.
//
// Until a request is completed, a peek can show it in some of its policies only.
package intent

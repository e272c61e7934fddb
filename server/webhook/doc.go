// Package webhook posts threshold events to a URL, as the Standard Webhooks specification
// describes (https://www.standardwebhooks.com).
//
// Applications do not need this package, and its names can change in any release.
//
// A [Router] has a [Sender] for the shared webhook, and one for each policy that has its own. Senders
// share no queue, throttle or file, so a receiver that is down delays and displaces only its own events.
//
// [Sender.Threshold] queues an event and returns. A goroutine signs and posts it. After a failure
// the event waits on a timer of its own, so it holds up no other, and is retried for a day. If
// the receiver says that it is overloaded or gone, a throttle pauses all events.
// Undelivered events are saved in the data directory, and sent after a restart.
//
// Events can arrive out of order, and more than once with the same ID. A crash loses those that
// were neither delivered nor saved, unless their owner has stored them; see package threshold.
package webhook

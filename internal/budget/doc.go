// Package budget bounds the memory and the connections that the clients of all listeners take together.
// A [ConnLimiter] caps the connections.
//
// A [Budget] has three parts, so that no kind of use can crowd out another:
//
//   - Connections. Each [Connection] counts with an estimate of its goroutines and buffers.
//     If there is no room, a new one replaces one that is idle or has never been answered.
//   - Transfers. A [Hold] counts a request while it arrives, and a response until it is sent.
//     If there is no room, a new request waits, and the holds that have waited longest for their
//     clients are evicted. A prompt client is therefore served however many others stall.
//   - Work. A request takes many times its size once it is decoded. Complete requests wait in
//     line for that memory, which is never held while a client sends or reads.
//
// A request of at most [Small] bytes fits in the estimate for its connection, and takes no lock.
// The exception is one of many bulk batches of checks, which waits for its work memory, behind other requests.
//
// A list or a backup is much larger than its request, and its handler has more in memory than it is writing.
// It writes to a [Download], which counts that memory as a transfer.
//
// The sizes are estimates. The kernel's socket buffers are not counted.
package budget

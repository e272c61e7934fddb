// Package suspend says for how long the machine has slept without Go's monotonic clock counting it.
//
// The operating system knows only of a sleep that it has taken part in. A hypervisor can stop a
// virtual machine without telling it.
//
// Total subtracts two clocks that it reads one after the other. If the process is interrupted in
// between, the result is too low. It is never too high, so callers keep the highest one.
package suspend

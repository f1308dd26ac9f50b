// Package rawsocket reads and writes TCP connections without telling Go's scheduler, which is safe because the calls
// never block.
//
// An ordinary system call wakes the runtime's monitor thread, which then polls every 20 µs. A process that is idle
// between the packets of live media would pay for that at each of them.
package rawsocket

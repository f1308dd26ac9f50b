//go:build !race

package eventloop

// racing says that the race detector looks on. It takes what one side of a connection did before
// it wrote as done before the other side reads on, but sees only what goes through package syscall.
const racing = false

//go:build !race

package synctest

// racing says that the binary is built with the race detector.
const racing = false

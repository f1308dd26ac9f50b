//go:build race

package eventloop

const racing = true

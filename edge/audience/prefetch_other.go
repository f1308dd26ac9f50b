//go:build !amd64

package audience

func prefetch(*session) {}

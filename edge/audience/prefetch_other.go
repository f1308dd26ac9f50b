//go:build !amd64

package audience

func prefetch(*session) {}

func prefetchLedger(*ledger) {}

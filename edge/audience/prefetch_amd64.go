package audience

// prefetch has the processor load the beginning of a slot and of the next one into its cache, without waiting for it.
//
//go:noescape
func prefetch(s *session)

// prefetchLedger does the same for the counter to which a response will add its bytes.
//
//go:noescape
func prefetchLedger(l *ledger)

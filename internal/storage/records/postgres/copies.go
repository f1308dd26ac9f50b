package postgres

import "context"

// ServeCopies lets backups read the local copy beside its changes, until ctx is done.
func (s *Store) ServeCopies(ctx context.Context) error { return s.local.ServeCopies(ctx) }

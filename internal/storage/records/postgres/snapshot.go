package postgres

import "weir/internal/storage/records"

// WriteImage is [records.DB.WriteImage] for the local copy, so it needs no database.
func (s *Store) WriteImage(to records.ImageWriter) error { return s.local.WriteImage(to) }

// FirstID is [records.DB.FirstID] for the local copy. It differs from node to node.
func (s *Store) FirstID() string { return s.local.FirstID() }

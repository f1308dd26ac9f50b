package postgres

import "weir/internal/storage/records"

// WriteImage is [records.DB.WriteImage] for the local copy, so it needs no database.
func (s *Store) WriteImage(to records.ImageWriter) error { return s.local.WriteImage(to) }

// FirstID is [records.DB.FirstID] for the local copy. It differs from node to node.
func (s *Store) FirstID() string { return s.local.FirstID() }

// Birth is [records.DB.Birth] for the local copy. It is accepted if the database had records by then.
func (s *Store) Birth() records.Birth { return s.local.Birth() }

// AcceptBirth is [records.DB.AcceptBirth] for the local copy.
func (s *Store) AcceptBirth() error { return s.local.AcceptBirth() }

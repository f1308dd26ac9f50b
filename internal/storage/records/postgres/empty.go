package postgres

// IsEmpty reports whether the database had no record when it was last read.
func (s *Store) IsEmpty() (bool, error) {
	for page, err := range s.local.Pages() {
		if err != nil || len(page) > 0 {
			return false, err
		}
	}
	return true, nil
}

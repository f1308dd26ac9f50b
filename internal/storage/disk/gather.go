package disk

// A gatherer is a File that can append several pieces by one system call.
type gatherer interface{ writeAll(pieces [][]byte) error }

// WriteAll appends pieces to a file. After an error, any part of their start may have been written.
func WriteAll(f File, pieces [][]byte) error {
	if g, ok := f.(gatherer); ok {
		return g.writeAll(pieces)
	}
	for _, p := range pieces {
		if _, err := f.Write(p); err != nil {
			return err
		}
	}
	return nil
}

func (f queuedFile) writeAll(pieces [][]byte) error {
	return f.q.change(func() error { return WriteAll(f.File, pieces) })
}

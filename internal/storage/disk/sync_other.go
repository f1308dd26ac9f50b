//go:build !linux

package disk

import "os"

type syncer struct{}

func newSyncer() syncer { return syncer{} }

// sync is all that these systems offer; on darwin Go asks for F_FULLFSYNC.
func (syncer) sync(f *os.File) error { return f.Sync() }

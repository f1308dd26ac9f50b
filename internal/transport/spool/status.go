package spool

import (
	"sync/atomic"

	"weir/internal/transport/web"
)

// A status has a Buffer's state in its lowest byte, and flags above it. One word keeps a Buffer at 64 bytes, and a
// cache has a Buffer for each object.
type status struct{ word atomic.Uint32 }

type flag uint32

const (
	onStandby flag = 1 << (8 + iota) // it is from [Slab.NewStandby], and no socket can have its pages
	shared                           // others may keep its memory in the Go heap
	scattered                        // it has adopted bytes, which could move into sendable memory
)

func (s *status) state() web.State { return web.State(s.word.Load() & 0xff) }

// end changes the state from Open, which is 0, to a final one. It is called once.
func (s *status) end(final web.State) { s.word.Or(uint32(final)) }

func (s *status) has(f flag) bool { return flag(s.word.Load())&f != 0 }

func (s *status) set(f flag) { s.word.Or(uint32(f)) }

// clear reports whether the flag was set.
func (s *status) clear(f flag) bool { return flag(s.word.And(^uint32(f)))&f != 0 }

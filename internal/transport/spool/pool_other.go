//go:build !linux

package spool

import (
	"errors"
	"sync/atomic"
)

// A pool is what this system does not have.
type pool struct {
	fd   int
	used atomic.Int64
}

// LargePagesKnob is the file that switches large pages on, where there is one.
const LargePagesKnob = ""

// LargePages reports whether this system has large pages for what is sent without a copy, and
// whether they are switched on.
func LargePages() (there, on bool) { return false, false }

func newPool(int64) (*pool, error) { return nil, errors.ErrUnsupported }
func (*pool) get(int, int) []byte  { return nil }
func (*pool) put(int, []byte)      {}
func (*pool) keep([]byte)          {}
func (*pool) offset([]byte) int64  { return -1 }

//go:build !linux

package logqueue

import "io"

// Untied returns w: only Linux lets one writer of a shared pipe stop blocking.
func Untied(w io.Writer) io.Writer { return w }

// File returns "": only Linux names the file behind a descriptor.
func File() (name string, deleted bool) { return "", false }

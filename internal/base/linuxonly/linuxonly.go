//go:build linux

// Package linuxonly stops a build for another system than Linux.
//
// Go reports that build constraints exclude this package before it compiles anything, and so lists none of the
// system calls that are missing there.
package linuxonly

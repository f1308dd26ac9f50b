//go:build !linux

package crowd

import (
	"context"
	"errors"
	"io"
)

var errLinux = errors.New("connections are counted and weighed by what Linux says of them: run this on Linux")

// Run fails: it needs Linux.
func Run(context.Context, Options) (*Report, error) { return nil, errLinux }

// Players fails: it needs Linux.
func Players(context.Context, PlayersOptions) (*PlayersReport, error) { return nil, errLinux }

// Storm fails: it needs Linux.
func Storm(context.Context, StormOptions) (*StormReport, error) { return nil, errLinux }

// Hold fails: it needs Linux.
func Hold(io.Reader, io.Writer) error { return errLinux }

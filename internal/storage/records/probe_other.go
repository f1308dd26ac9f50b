//go:build !linux

package records

import "errors"

func probeFile(string) error { return errors.ErrUnsupported }

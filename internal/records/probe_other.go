//go:build !linux

package records

import "errors"

func readUncached(string) error { return errors.ErrUnsupported }

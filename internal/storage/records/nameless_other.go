//go:build !linux

package records

import "os"

// namelessFile returns a temporary file, which has no name where the system allows that.
func namelessFile() (*os.File, error) {
	f, err := os.CreateTemp("", "weir-records-")
	if err == nil {
		_ = os.Remove(f.Name())
	}
	return f, err
}

package config

import "weir/internal/format/units"

// Size is a number of bytes. It is written with its unit, as in 512MiB.
type Size int64

// The binary units.
const (
	KiB Size = 1 << (10 * (iota + 1))
	MiB
	GiB
	TiB
)

// ParseSize reads a Size.
func ParseSize(s string) (Size, error) {
	n, err := units.ParseSize(s)
	return Size(n), err
}

// String writes s in the largest unit that leaves no fraction.
func (s Size) String() string { return units.ExactSize(int64(s)) }

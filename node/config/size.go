package config

import (
	"fmt"
	"strings"

	"weir/internal/format/units"
)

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

// parseSizePerSecond reads the bytes of one second, or a bit rate. That has to name its bits, since 100M could mean either.
func parseSizePerSecond(s string) (Size, error) {
	if lower := strings.ToLower(s); strings.Contains(lower, "bit") || strings.HasSuffix(lower, "bps") {
		bits, err := units.ParseBitRate(s)
		return Size((bits + 7) / 8), err // rounded up, since 0 has a meaning of its own
	}
	n, err := ParseSize(s)
	if err != nil {
		return 0, fmt.Errorf("%w; a bit rate such as 2.5Gbit/s works too", err)
	}
	return n, nil
}

// String writes s in the largest unit that leaves no fraction.
func (s Size) String() string { return units.ExactSize(int64(s)) }

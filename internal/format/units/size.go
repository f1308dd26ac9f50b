// Package units reads and writes sizes and bit rates.
//
// It promises to refuse a text that could mean two things, and that its parsers read back what the Exact functions write.
package units

import (
	"fmt"
	"regexp"
	"strconv"

	"github.com/dustin/go-humanize"
)

var (
	// sizeForm is narrower than what go-humanize takes, which reads 1,5GiB as 15 GiB, and 8Gb as bytes.
	sizeForm = regexp.MustCompile(`^(?:0|\d{1,20} ?B|\d{1,20}(?:\.\d{1,20})? ?(?:kB|[MGT]B|[KMGT]iB))$`)
	// thousandsForm matches 1.500GB, which is 1500 GB in much of the world.
	thousandsForm = regexp.MustCompile(`^[1-9]\d{0,2}\.\d{3}\D`)
	nonzeroDigit  = regexp.MustCompile(`[1-9]`)
)

// ParseSize reads a number of bytes, such as 512MiB, 1.5 GiB or 50TB. Only 0 needs no unit. A fraction of a byte is dropped.
func ParseSize(text string) (int64, error) {
	if !sizeForm.MatchString(text) {
		return 0, fmt.Errorf("%.40q is not a size: a size is a number and its unit: B, KiB, MiB, GiB, TiB (powers of 1024) or kB, MB, GB, TB (powers of 1000), as in 512MiB or 1.5GiB", text)
	}
	if thousandsForm.MatchString(text) {
		return 0, fmt.Errorf("%q is not a size: its point could also mark thousands, so write fewer or more decimals, or no point", text)
	}
	n, err := humanize.ParseBigBytes(text) // ParseBytes rounds, and makes 4.1MB one byte short
	switch {
	case err != nil:
		return 0, fmt.Errorf("%q is not a size: %w", text, err)
	case !n.IsInt64():
		return 0, fmt.Errorf("%q is not a size: it is too large", text)
	case n.Sign() == 0 && nonzeroDigit.MatchString(text): // 0 often means no limit
		return 0, fmt.Errorf("%q is not a size: it is less than a byte", text)
	}
	return n.Int64(), nil
}

// Size returns a size for people, rounded and in powers of 1024: 1.5 GiB.
func Size(bytes int64) string {
	if bytes < 0 {
		return "-" + humanize.IBytes(uint64(-bytes))
	}
	return humanize.IBytes(uint64(bytes))
}

// BilledSize returns a size for people in powers of 1000, as price lists have it: 12.4 TB.
func BilledSize(bytes int64) string { return decimal(float64(bytes), "B") }

// ExactSize returns a size for configs and records, in the largest unit that leaves no fraction: 1536MiB.
func ExactSize(bytes int64) string {
	return exact(bytes, "B", unit{"TiB", humanize.TiByte}, unit{"TB", humanize.TByte}, unit{"GiB", humanize.GiByte}, unit{"GB", humanize.GByte},
		unit{"MiB", humanize.MiByte}, unit{"KiB", humanize.KiByte})
}

type unit struct {
	name   string
	factor int64
}

// exact returns n in the first of some units that leaves no fraction, or else in the base unit.
func exact(n int64, base string, larger ...unit) string {
	for _, u := range larger {
		if n != 0 && n%u.factor == 0 {
			return strconv.FormatInt(n/u.factor, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10) + base
}

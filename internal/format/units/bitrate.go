package units

import (
	"fmt"
	"math"
	"regexp"
	"strings"

	"github.com/dustin/go-humanize"
)

// bitRateForm captures the number, the prefix and the unit. Three digits after a comma could be thousands.
var bitRateForm = regexp.MustCompile(`^(?i)(\d+\.?\d*|\.\d+|\d+,\d\d?) ?([kmgt]?)(bits?(?:/s)?|bps)?$`)

// maxBitRate is more than any knob allows, and less than a float64 counts exactly.
const maxBitRate = 1e15

// ParseBitRate reads bits a second, such as 2.5Mbit/s, 2,5 Mbps, 800k or 3000000.
func ParseBitRate(text string) (int64, error) {
	m := bitRateForm.FindStringSubmatch(strings.Join(strings.Fields(text), " "))
	if m == nil || m[3] == "Bps" { // a capital B stands for bytes
		return 0, errNoBitRate(text)
	}
	// In SI, m is milli and K is no prefix.
	prefix := strings.Replace(strings.ToUpper(m[2]), "K", "k", 1)
	n, _, err := humanize.ParseSI(strings.Replace(m[1], ",", ".", 1) + prefix)
	if err != nil || n > maxBitRate || 0 < n && n < 1 { // 0 often means no limit
		return 0, errNoBitRate(text)
	}
	return int64(math.Round(n)), nil
}

// ParseBitRateWithUnit is [ParseBitRate] for a knob at which encoders' operators may mean kbit/s by a bare number.
func ParseBitRateWithUnit(text string) (int64, error) {
	if !strings.ContainsAny(text, "kKmMgGtTbB") {
		return 0, errNoBitRate(text)
	}
	return ParseBitRate(text)
}

func errNoBitRate(text string) error {
	return fmt.Errorf("%.40q is not a rate: write a number and its unit (kbit/s, Mbit/s or Gbit/s), as in 2.5Mbit/s", text)
}

// BitRate returns bits a second for people, rounded: 2.5 Mbit/s.
func BitRate[N int | int64 | float64](bits N) string { return decimal(float64(bits), "bit/s") }

// ExactBitRate returns bits a second for configs and records, in the largest unit that leaves no fraction: 2500kbit/s.
func ExactBitRate(bits int64) string {
	return exact(bits, "bit/s", unit{"Gbit/s", 1e9}, unit{"Mbit/s", 1e6}, unit{"kbit/s", 1e3})
}

// decimal returns n with an SI prefix, and with one decimal at most, or none from 100 on.
func decimal(n float64, name string) string {
	n = math.Round(n)
	value, _ := humanize.ComputeSI(n)
	if value == 0 {
		return "0 " + name
	}
	step := n / value // go-humanize would cut 2.99 to 2.9
	if value < 100 {
		step /= 10
	}
	return humanize.SIWithDigits(math.Round(math.Round(n/step)*step), 1, name)
}

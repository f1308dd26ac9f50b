package units

import (
	"math"
	"strings"
	"testing"
)

func TestSizesAreReadExactly(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "0.0GiB": 0, "010B": 10, "1.5GiB": 3 << 29, "1.5 GiB": 3 << 29, "4.1MB": 4_100_000, "0.125TiB": 1 << 37, "1.1KiB": 1126,
		"9223372036854775807B": math.MaxInt64,
	} {
		got, err := ParseSize(text)
		again, _ := ParseSize(ExactSize(got))
		if got != want || again != want || err != nil {
			t.Errorf("%q is %d, then %d (%v); want %d", text, got, again, err, want)
		}
	}
}

func TestBitRatesAreReadAsPeopleTypeThem(t *testing.T) {
	for text, want := range map[string]int64{
		"2.5Mbit/s": 2.5e6, "2,5\u00a0Mbps": 2.5e6, "2.5m": 2.5e6, "2.500MBIT/S": 2.5e6, "800Kbit": 800e3, ".8 MBit/s": 800e3, "4.1Mbits": 4.1e6,
		"1000Gbit/s": 1e12, "64001": 64001, "0": 0,
	} {
		got, err := ParseBitRate(text)
		again, _ := ParseBitRateWithUnit(ExactBitRate(got))
		if got != want || again != want || err != nil {
			t.Errorf("%q is %d, then %d (%v); want %d", text, got, again, err, want)
		}
	}
}

// A misread value could be a thousand times too large, or 0, which lifts a limit.
func TestDoubtfulValuesAreRefused(t *testing.T) {
	f := func(parse func(string) (int64, error), texts ...string) {
		t.Helper()
		for _, text := range append(texts, "", "NaN", "Inf", "-1", strings.Repeat("9", 400)) {
			if n, err := parse(text); err == nil {
				t.Errorf("%q is read as %d", text, n)
			}
		}
	}
	f(ParseSize, "1,5GiB", "1,500GB", "1.500GB", "8Gb", "8G", "8", "1.5B", "0.0001KiB", "1e3B", "9223372036854775808B", "8388608TiB", "8Mbit/s")
	f(ParseBitRate, "8MB/s", "8MBps", "8MB", "8Mibit/s", "2,500kbit/s", "1.2.3M", "-1M", "0.4", "99999999999999Gbit/s", "M")
	f(ParseBitRateWithUnit, "50000", "8MB/s")
}

func TestValuesAreRoundedForPeople(t *testing.T) {
	for _, c := range [][2]string{
		{Size(0), "0 B"}, {Size(1500), "1.5 KiB"}, {Size(200 << 20), "200 MiB"}, {Size(3 << 40), "3.0 TiB"}, {Size(-1 << 20), "-1.0 MiB"},
		{BilledSize(0), "0 B"}, {BilledSize(12_360e9), "12.4 TB"},
		{BitRate(1), "1 bit/s"}, {BitRate(812_345), "812 kbit/s"}, {BitRate(999_900), "1 Mbit/s"}, {BitRate(2.99e6), "3 Mbit/s"},
		{BitRate(5_130_000), "5.1 Mbit/s"}, {BitRate(1e9), "1 Gbit/s"},
	} {
		if c[0] != c[1] {
			t.Errorf("%s, want %s", c[0], c[1])
		}
	}
}

package headroom

import (
	"net/url"
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

// An operator types the audience as their country or their spreadsheet writes it.
func TestViewersAreReadAsPeopleTypeThem(t *testing.T) {
	f := func(want int64, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if got, err := ParseViewers(text); got != want || err != nil {
				t.Errorf("%q is %d (%v), want %d", text, got, err, want)
			}
		}
	}
	f(500_000, "500000", "500,000", "500.000", " 500 000 ", "500\u202f000", "500'000", "500_000", "5,00,000", "500k", "500 K", "0.5m")
	f(1_500_000, "1,500,000", "1.5M", "1,5 million")
	f(12_500, "12.5k")
	f(1, "1")
}

func TestBitRatesAndSharesAreRead(t *testing.T) {
	f := func(rate, share string, wantRate int64, wantShare float64) {
		t.Helper()
		q, err := ParseQuestion(url.Values{"channel": {"final"}, "viewers": {"1"}, "bitrate": {rate}, "mpegts": {share}})
		if err != nil || q.BitRate != wantRate || q.MPEGTS == nil || *q.MPEGTS != wantShare {
			t.Errorf("%q and %q are %+v (%v)", rate, share, q, err)
		}
	}
	f("5Mbit/s", "50%", 5e6, 0.5)
	f("4,5 Mbps", "25", 4.5e6, 0.25)
	f("800k", "12.5 %", 800e3, 0.125)
	f("5000000", "0", 5e6, 0)
	f("", "100", 0, 1)
}

// A number that could mean two things is refused, with its field and an example.
func TestADoubtfulQuestionIsRefused(t *testing.T) {
	f := func(field, want string, texts ...string) {
		t.Helper()
		for _, text := range texts {
			query := url.Values{"channel": {"final"}, "viewers": {"1"}}
			query.Set(field, text)
			_, err := ParseQuestion(query)
			if got := api.FieldsOf(err); len(got) != 1 || got[0].Field != field || !strings.Contains(got[0].Text, want) {
				t.Errorf("%s=%q: %v, want %q", field, text, err, want)
			}
		}
	}
	f("viewers", "500000, 500,000 or 500k", "", "many", "-5", "1.5", "50,00", "1,500k", "5e5", "NaN", strings.Repeat("9", 400))
	f("viewers", "out of range", "0", "101m")
	f("bitrate", "as in 5Mbit/s", "5", "5000", "5MB/s", "300M", "fast")
	f("mpegts", "as in 30%", "0.3", "101", "-1", "a third")
	f("ramp", "as in 30s or 2m", "30", "0s", "-1m", "25h", "soon")
	f("channel", "", "", "../node")
}

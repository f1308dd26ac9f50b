package retryafter

import (
	"testing"
	"time"
)

func TestAPauseIsSecondsOrADateAndAtMostAnHour(t *testing.T) {
	now := time.Date(2027, 1, 9, 12, 0, 0, 0, time.UTC)
	for field, want := range map[string]time.Duration{
		"40": 40 * time.Second, "1.5": 1500 * time.Millisecond, "99999999999999999999": time.Hour, "Inf": time.Hour,
		"Sat, 09 Jan 2027 12:02:00 GMT": 2 * time.Minute, "Sat, 09 Jan 2027 11:00:00 GMT": 0, "Fri, 31 Dec 9999 23:59:59 GMT": time.Hour,
		"": 0, "-1": 0, "NaN": 0, "soon": 0,
	} {
		if got := Parse(field, now); got != want {
			t.Errorf("%q: %v", field, got)
		}
	}
}

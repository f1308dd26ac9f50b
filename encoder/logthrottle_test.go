package encoder

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// An operator who reads that an input ended can be sure that it did so then, and not some time within the last minute.
func TestRepeatedFaultsAreLoggedWhenTheyOccur(t *testing.T) {
	var out bytes.Buffer
	log := slog.New(slog.NewTextHandler(&out, nil))
	var r logThrottle
	began := time.Now()
	f := func(after time.Duration, fault, want string) {
		t.Helper()
		out.Reset()
		r.logger(log, fault, began.Add(after)).Warn(fault)
		if got := out.String(); want == "" && got != "" || !strings.Contains(got, want) {
			t.Errorf("%v: %q, want %q", after, got, want)
		}
	}
	f(0, "refused", "refused\n")
	f(10*time.Second, "refused", "")
	f(20*time.Second, "unreachable", "unreachable\n")
	f(30*time.Second, "refused", "")
	f(time.Minute, "refused", "suppressed=2")
	f(3*time.Minute, "refused", "refused\n")
}

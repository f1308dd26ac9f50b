package mpegts

import (
	"testing"
	"time"
)

// FFmpeg sends 0.7 s ahead, and moves all times by twice that: captions are timed by it. The
// samples begin with pictures that are shown in another order than they are decoded, and with
// sound alone.
func TestMediaAreSentAheadOfTheirClock(t *testing.T) {
	f := func(name string, p []byte) {
		t.Helper()
		if got, ok := Lead(p); !ok || got != 700*time.Millisecond {
			t.Errorf("%s: %v %v", name, got, ok)
		}
	}
	f("h264-aac", sample(t, "h264-aac.ts"))
	f("aac", sample(t, "aac.ts"))

	// The clock begins again every 26.5 hours, between the reference and the time too.
	p := append([]byte{}, sample(t, "aac.ts")...)
	for off := 0; off < len(p); off += packetSize {
		if b := p[off : off+packetSize]; b[1]&0x40 != 0 && b[3]&0x20 != 0 && b[4] > 6 && b[5]&0x10 != 0 {
			ticks := uint64(wrap - 45000)
			b[6], b[7], b[8], b[9], b[10] = byte(ticks>>25), byte(ticks>>17), byte(ticks>>9), byte(ticks>>1), byte(ticks<<7)|b[10]&0x7f
			pes := b[5+int(b[4]):]
			pts := uint64(18000)
			pes[9], pes[10], pes[11], pes[12], pes[13] = 0x21|byte(pts>>29&0xe), byte(pts>>22), byte(pts>>14)|1, byte(pts>>7), byte(pts<<1)|1
			break
		}
	}
	f("a clock that wraps", p)
}

// A segment may have no such packet, and what the network sends may end anywhere.
func TestNoLeadWithoutAClock(t *testing.T) {
	p := sample(t, "aac.ts")
	for n := range 3 * packetSize {
		if lead, ok := Lead(p[:n]); ok {
			t.Fatalf("%d bytes, no unit among them: %v", n, lead)
		}
	}
	if lead, ok := Lead(make([]byte, 10*packetSize)); ok {
		t.Error(lead)
	}
}

func FuzzLead(f *testing.F) {
	f.Add(sample(f, "aac.ts")[:6*packetSize])
	f.Add(sample(f, "h264-aac.ts")[:6*packetSize])
	f.Fuzz(func(t *testing.T, p []byte) {
		if lead, _ := Lead(p); lead < 0 || lead > 14*time.Hour {
			t.Error(lead)
		}
	})
}

package publish

import (
	"fmt"
	"time"

	srt "github.com/datarhei/gosrt"

	"weir/internal/base/unexported"
)

// An srtClock moves by one step for each sample. That follows a drift of 4 %; crystals are off by 0.01 % at most.
const (
	clockSampleInterval = 50 * time.Millisecond
	clockStep           = 2000 // µs
)

// An srtClock follows the drift of a publisher's clock. SRT gives up a lost packet one latency after its timestamp
// (draft-sharabayko-srt, 4.5 and 4.7). Without a correction, a slow clock uses up that time within hours, and a fast
// one delays the stream more and more.
//
// The library adds a drift to each timestamp, but never sets it. Only the goroutine that handles the connection's
// packets reads that field. The same goroutine offers each packet to the log, and so calls sample.
type srtClock struct {
	start   time.Time // of the connection
	sampled time.Time
	drift   *uint64 // µs, in two's complement
}

func newSRTClock(conn srt.Conn) (*srtClock, error) {
	drift, err := unexported.Field[uint64](conn, "tsbpdDrift")
	if err != nil {
		return nil, err
	}
	var s srt.Statistics
	conn.Stats(&s)
	return &srtClock{start: time.Now().Add(-time.Duration(s.MsTimeStamp) * time.Millisecond), drift: drift}, nil
}

// sample takes a packet that arrives now, as the library's log describes it. The drift settles where half of the
// packets are early, so repeated packets and peaks of jitter hardly move it.
func (c *srtClock) sample(now time.Time, describe func() string) error {
	if now.Sub(c.sampled) < clockSampleInterval {
		return nil
	}
	c.sampled = now
	var timestamp uint32 // µs; it wraps after 71 minutes
	if _, err := fmt.Sscanf(describe(), "timestamp=%v", &timestamp); err != nil {
		return fmt.Errorf("read the timestamp in the library's description of a packet: %w", err)
	}
	late := int32(uint32(now.Sub(c.start).Microseconds()) - timestamp - uint32(*c.drift))
	*c.drift += uint64(min(max(late, -clockStep), clockStep))
	return nil
}

// warnOfDrift logs that clocks are not followed. It is a property of the build, so it does that once.
func (s *SRT) warnOfDrift(err error) {
	s.driftWarned.Do(func() {
		s.Log.Warn("the drift of SRT publishers' clocks is not corrected with this build's version of gosrt, so after some hours lost packets may not be recovered", "error", err)
	})
}

package publish

import (
	"fmt"
	"reflect"
	"time"

	srt "github.com/datarhei/gosrt"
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

func newSRTClock(conn srt.Conn) *srtClock {
	var s srt.Statistics
	conn.Stats(&s)
	return &srtClock{
		start: time.Now().Add(-time.Duration(s.MsTimeStamp) * time.Millisecond),
		drift: private[uint64](conn, "tsbpdDrift"),
	}
}

// sample takes a packet that arrives now, as the library's log describes it. The drift settles where half of the
// packets are early, so repeated packets and peaks of jitter hardly move it.
func (c *srtClock) sample(now time.Time, describe func() string) {
	if now.Sub(c.sampled) < clockSampleInterval {
		return
	}
	c.sampled = now
	var timestamp uint32 // µs; it wraps after 71 minutes
	if _, err := fmt.Sscanf(describe(), "timestamp=%v", &timestamp); err != nil {
		return
	}
	late := int32(uint32(now.Sub(c.start).Microseconds()) - timestamp - uint32(*c.drift))
	*c.drift += uint64(min(max(late, -clockStep), clockStep))
}

// private returns the address of an unexported field of one of the library's objects. It panics if an upgrade of the
// library has changed the field, so that every test of SRT fails.
func private[T any](object any, name string) *T {
	field := reflect.ValueOf(object).Elem().FieldByName(name)
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Interface().(*T)
}

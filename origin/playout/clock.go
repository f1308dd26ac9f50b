package playout

import "time"

// epochYear is when every schedule counts as having begun. Changing it renumbers all channels.
const epochYear = 2026

var epoch = time.Date(epochYear, 1, 1, 0, 0, 0, 0, time.UTC)

// millis is a length of time in milliseconds, or an instant as the time since the epoch.
type millis int64

const (
	second millis = 1000
	day           = 86400 * second
	never  millis = 1 << 60
)

func instant(t time.Time) millis         { return millis(t.UnixMilli() - epoch.UnixMilli()) }
func millisOf(d time.Duration) millis    { return millis(d.Round(time.Millisecond).Milliseconds()) }
func (m millis) duration() time.Duration { return time.Duration(m) * time.Millisecond }
func (m millis) time() time.Time         { return epoch.Add(m.duration()) }

// A segmentDuration is the time from one segment of a channel to the next. Segment n is of the programme that is on
// at n times that duration, and is listed one duration later. So numbers depend on the clock alone, whatever the schedule
// is or was.
type segmentDuration millis

// segmentDurationOf adds a thousandth to whole seconds: that is how long segments are at 29.97 and 23.976 frames a second.
func segmentDurationOf(segment time.Duration) segmentDuration {
	return segmentDuration(segment / time.Second * 1001)
}

// at returns the instant that decides of which programme segment n is.
func (p segmentDuration) at(n int64) millis { return millis(n) * millis(p) }

// from returns the first segment of a programme that begins at t.
func (p segmentDuration) from(t millis) int64 { return int64((t + millis(p) - 1) / millis(p)) }

// listed returns the newest segment that is listed at t.
func (p segmentDuration) listed(t time.Time) int64 { return int64(instant(t)/millis(p)) - 1 }

// seconds returns the duration of a segment as the config has it.
func (p segmentDuration) seconds() int { return int(p / 1001) }

// target returns the target duration: now and then one segment has to take two of a programme's.
func (p segmentDuration) target() time.Duration { return 2 * time.Duration(p.seconds()) * time.Second }

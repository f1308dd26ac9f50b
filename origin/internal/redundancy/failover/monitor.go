package failover

import "time"

// Facts are what an origin has taken in from an encoder.
type Facts struct {
	Target  time.Duration // its target duration
	Part    time.Duration // its PART-TARGET, if it delivers parts now
	Newest  time.Time     // when its renditions last delivered media; zero: never
	Oldest  time.Time     // the same for the rendition that has been quiet longest
	Slowest string        // which that is
	Stopped bool          // it has ended its playlists
	Gaps    uint64        // so far
	NoVideo bool          // it has never delivered video, and the channel has some
	Mute    bool          // its newest segments lack the audio that the channel has
	Silent  bool          // their audio is silent
	Reports string        // the fault that the encoder itself reports
}

// limit is how long an encoder may deliver nothing: half a target duration longer than a segment. Players of
// parts have three of them buffered, and cannot wait so long.
func (f *Facts) limit() time.Duration {
	whole := f.Target * 3 / 2
	if f.Part > 0 {
		return min(whole, max(3*f.Part, min(time.Second, f.Target*3/4)))
	}
	return whole
}

const (
	// gapsCount is for how many target durations a gap makes an encoder faulty.
	gapsCount = 3
	// restartsAfter is after how long a pause an encoder counts as begun again, if it did not say that it stopped.
	restartsAfter = 30 * time.Second
	stopped       = "stopped"
)

// A Monitor follows the health of one encoder.
type Monitor struct {
	health Health
	fault  string
	since  time.Time // of health
	began  time.Time
	newest time.Time
	gaps   uint64
	gapAt  time.Time
	quiet  time.Time // since when its audio is silent; zero: it is not
}

// Observe updates the health, and reports whether the health or the fault changed. Silence is a fault once it
// has lasted for silent; never if that is negative.
func (m *Monitor) Observe(f *Facts, silent time.Duration, now time.Time) (changed bool) {
	if f.Gaps > m.gaps {
		m.gapAt = now
	}
	if !f.Silent {
		m.quiet = time.Time{}
	} else if m.quiet.IsZero() {
		m.quiet = now
	}
	health, fault := m.judge(f, silent, now)
	// A pause counts even if the origin, paused itself, did not see it: all encoders then begin anew together.
	if health != m.health || health != Stalled && f.Newest.Sub(m.newest) > f.limit() {
		m.since = now
	}
	if m.fault == stopped && (fault != stopped || f.Newest.After(m.newest)) || f.Newest.Sub(m.newest) > restartsAfter {
		m.began = now
	}
	changed = health != m.health || fault != m.fault
	m.health, m.fault, m.newest, m.gaps = health, fault, f.Newest, f.Gaps
	return changed
}

func (m *Monitor) judge(f *Facts, silent time.Duration, now time.Time) (Health, string) {
	switch {
	case f.Newest.IsZero():
		return Stalled, "no media yet"
	case f.Stopped:
		return Stalled, stopped
	case now.Sub(f.Newest) > f.limit():
		return Stalled, "stalled"
	case now.Sub(f.Oldest) > f.limit():
		return Faulty, "rendition " + f.Slowest + " stalled"
	case f.Reports != "":
		return Faulty, f.Reports
	case f.NoVideo:
		return Faulty, "no pictures"
	case f.Mute:
		return Faulty, "no sound"
	case !m.gapAt.IsZero() && now.Sub(m.gapAt) < gapsCount*f.Target:
		return Faulty, "gaps"
	case f.Silent && silent >= 0 && now.Sub(m.quiet) >= silent:
		return Faulty, "silent"
	}
	return Healthy, ""
}

// Encoder returns the encoder as it was last observed.
func (m *Monitor) Encoder(name string, now time.Time) Encoder {
	e := Encoder{Name: name, Health: m.health, Fault: m.fault, For: now.Sub(m.since), Age: now.Sub(m.began)}
	e.Idle = never
	if !m.newest.IsZero() {
		e.Idle = now.Sub(m.newest)
	}
	return e
}

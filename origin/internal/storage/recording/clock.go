package recording

import (
	"fmt"
	"log/slog"
	"math"
	"path"
	"sync"
	"time"

	"weir/internal/base/problem"
	"weir/internal/format/duration"
	"weir/internal/storage/disk"
)

const (
	// MaxStep is the largest step of the clock, and the longest downtime, that counts as time that has passed.
	MaxStep = 5 * time.Minute
	// WarnFor is how long operators are warned of a jump.
	WarnFor = time.Hour
	// settleAfter is how long a jump has to last before running channels take their dates from the clock again.
	settleAfter = 10 * time.Minute
	saveEvery   = time.Minute
	maxJumps    = 64 // older ones count as time that has passed, or what is kept for long would never be old enough
	clockFile   = "clock.json"
)

// A Clock measures the age of what an origin stores by the time that origins have run on its directory. Nothing tells
// a machine that was off for a month from one whose clock is a month fast, so both count as a jump, in which nothing ages.
//
// Within a process that is Go's monotonic time. Across processes it is the steady time: the date minus all jumps.
type Clock struct {
	log  *slog.Logger
	date func(now time.Time) time.Time // the wall clock alone

	// Of the goroutine that calls Save.
	file  disk.StateFile[clockState]
	saved time.Time

	mu      sync.Mutex // guards what follows
	state   clockState
	read    time.Time // when state.Date was the date
	jumped  time.Time // when this process noticed the last jump; zero: it has noticed none
	undone  bool      // that jump took back the one before it
	warning string
}

type clockState struct {
	Date  time.Time     `json:"date"`
	Lag   time.Duration `json:"lag"` // the sum of all jumps
	Jumps []jump        `json:"jumps,omitempty"`
}

type jump struct {
	At time.Time     `json:"at"` // steady time
	By time.Duration `json:"by"`
}

// NewClock returns a Clock that remembers nothing across restarts, unless a [Store] is opened with it.
func NewClock(log *slog.Logger) *Clock {
	now := time.Now()
	return &Clock{log: log, date: func(now time.Time) time.Time { return now.Round(0) }, read: now, state: clockState{Date: now.Round(0)}}
}

// load continues where the last origin of a directory stopped.
func (c *Clock) load(d *directory) {
	c.file = disk.StateFile[clockState]{FS: d.FS, Name: path.Join(d.Dir, clockFile), MaxSize: math.MaxUint16}
	s := clockState{Date: d.stopped} // a migration: older releases left no file
	if _, err := c.file.Load(&s); err != nil {
		c.log.Warn("cannot read when the origin last ran (store.dir): it trusts this machine's clock", "file", c.file.Name, "error", err)
	}
	if !s.Date.IsZero() {
		c.state, c.read = s, time.Now()
	}
}

// Save stores the clock when that is due, or at once if the origin stops. A failure only makes media age more slowly.
func (c *Clock) Save(stops bool) {
	unlock := c.look()
	due, state := stops || time.Since(c.saved) >= saveEvery || c.jumped.After(c.saved), c.state
	unlock()
	if due {
		c.saved = time.Now()
		_ = c.file.Save(state) // recorders report a disk that fails
	}
}

// look locks the Clock and brings it up to date. The caller has to unlock it.
func (c *Clock) look() (unlock func()) {
	c.mu.Lock()
	now, s := time.Now(), &c.state
	was, date := s.Date.Add(now.Sub(c.read)), c.date(now)
	s.Date, c.read = date, now
	by := date.Sub(was)
	if by.Abs() <= MaxStep {
		return c.mu.Unlock
	}
	n := len(s.Jumps)
	c.jumped, c.undone = now, n > 0 && (s.Jumps[n-1].By+by).Abs() < by.Abs()/2
	s.Jumps = append(s.Jumps, jump{was.Add(-s.Lag), by})
	if n >= maxJumps {
		s.Jumps = s.Jumps[1:]
	}
	s.Lag += by
	c.warning = fmt.Sprintf("this machine's clock has jumped ahead by %v, or the origin was off for that long", duration.Format(by.Round(time.Second)))
	if by < 0 {
		c.warning = fmt.Sprintf("this machine's clock has jumped back by %v", duration.Format(-by.Round(time.Second)))
	}
	c.warning += ": check that it is right (NTP); DVR and archive age only while the origin runs"
	return func() {
		text := c.warning
		c.mu.Unlock()
		c.log.Warn(text, "reason", "clock")
	}
}

// Warnings returns the last jump for operators, if it was within [WarnFor].
func (c *Clock) Warnings() problem.List {
	defer c.look()()
	if c.jumped.IsZero() || c.read.Sub(c.jumped) >= WarnFor {
		return nil
	}
	return problem.List{problem.New(problem.ClockJumped, "", c.warning)}
}

// Jumped returns how far the clock has jumped, in sum, during the last d that origins have run.
func (c *Clock) Jumped(d time.Duration) (by time.Duration) {
	defer c.look()()
	for _, j := range c.state.Jumps {
		if c.steady(c.read).Sub(j.At) < d {
			by += j.By
		}
	}
	return by
}

// Ago returns the date before which everything is older than d, both by the clock and by the time that origins have run.
func (c *Clock) Ago(d time.Duration) time.Time {
	return c.date(time.Now()).Add(-d).Add(-max(0, c.Jumped(d)))
}

// SetSince reports whether the clock has jumped since a moment of this process, and can be believed now.
func (c *Clock) SetSince(t time.Time) bool {
	defer c.look()()
	return c.jumped.After(t) && (c.undone || c.read.Sub(c.jumped) >= settleAfter)
}

func (c *Clock) steady(t time.Time) time.Time {
	return c.state.Date.Add(-c.state.Lag).Add(t.Sub(c.read))
}

// Lag returns what has to be stored beside the date of a moment of this process, for [Clock.Moments].
func (c *Clock) Lag(t time.Time) (seconds int64) {
	defer c.look()()
	return int64(t.Round(0).Sub(c.steady(t)).Round(time.Second) / time.Second)
}

// Moments returns a function that turns a stored date into a moment of this process, which lies as far back as
// origins have run since.
func (c *Clock) Moments() func(date time.Time, lag int64) time.Time {
	defer c.look()()
	now, steady := c.read, c.steady(c.read)
	return func(date time.Time, lag int64) time.Time {
		return now.Add(-max(0, steady.Sub(date.Add(-time.Duration(lag)*time.Second))))
	}
}

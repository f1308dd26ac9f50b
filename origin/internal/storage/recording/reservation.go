package recording

import "time"

// Media sequence numbers are reserved on disk before they are used, so that none is used twice whatever
// happens to the process or the power. Publishing waits for no disk all the same: where a disk does not
// answer, numbers beyond the reservation may be used, but only so fast that a successor can tell from the
// clock how many at most.

const (
	// reservedFor is how old a reservation is before numbers beyond it may be used. A
	// successor that finds a younger one knows that there are none.
	reservedFor = 5 * time.Second
	// firstPace holds before anything is reserved: a channel of which nothing is on disk
	// begins at the seconds since 2025, and so does its successor, later.
	firstPace = time.Second
	// shortest is the least that segments are taken to last. Gaps for skipped numbers can be far shorter.
	shortest    = 100 * time.Millisecond
	maxReserved = 64 // numbers reserved ahead at most
)

// A Reservation is of numbers that a rendition may use.
type Reservation struct {
	Until uint64        `json:"until"` // numbers below may be used
	At    time.Time     `json:"at"`    // when that was decided
	Wait  time.Duration `json:"wait"`  // from then on one more may be used
	Pace  time.Duration `json:"pace"`  // each
}

// Reserved is the reservation of a rendition.
type Reserved struct {
	Rendition string
	Reservation
}

// Ceiling returns the first number that may not be used at now. What a process holds itself to and
// what its successor reckons with is this one function.
func (r Reservation) Ceiling(now time.Time) uint64 {
	late := now.Sub(r.At) - r.Wait
	if late < 0 || r.Pace <= 0 {
		return r.Until
	}
	return r.Until + uint64(late/r.Pace)
}

// Reserve returns a reservation for a rendition whose next number is next, whose segments last each on
// average, and which needs so many numbers at once.
func Reserve(next uint64, need int, each time.Duration, now time.Time) Reservation {
	each = max(each, shortest)
	ahead := int(reservedFor/each) + 2
	return Reservation{
		Until: next + uint64(need+min(ahead, maxReserved)),
		At:    now,
		Wait:  reservedFor,
		Pace:  each / 2, // an encoder at twice its speed is none of a live stream
	}
}

// FirstReservation is that of a rendition of which nothing is on disk, whose channel began at since.
func FirstReservation(next uint64, since time.Time) Reservation {
	return Reservation{Until: next, At: since, Pace: firstPace}
}

// LastReservation is that of a publisher that ended in order, and used no number from next on. each is how
// long its segments last. Its successor holds itself to this until it has a reservation of its own.
func LastReservation(next uint64, each time.Duration, now time.Time) Reservation {
	return Reservation{Until: next, At: now, Pace: max(each, shortest) / 2}
}

// Numbers say which numbers a rendition may use. Its publisher guards them.
type Numbers struct {
	Durable Reservation
	writing *Reservation // is on its way to the disk; nil: none is
}

// Ceiling returns the first number that may not be used at now: whichever reservation a successor finds on
// disk, it takes what is below for used.
func (n *Numbers) Ceiling(now time.Time) uint64 {
	if n.writing != nil {
		return min(n.Durable.Ceiling(now), n.writing.Ceiling(now))
	}
	return n.Durable.Ceiling(now)
}

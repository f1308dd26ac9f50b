package damagetest

import (
	"math"
	"time"
)

// Lose loses that share of the datagrams.
func (f Feed) Lose(seed uint64, share float64) Feed {
	return func(yield func(time.Duration, []byte) bool) {
		var n uint64
		f(func(at time.Duration, datagram []byte) bool {
			n++
			return random(seed, n) < share || yield(at, datagram)
		})
	}
}

// Outage loses all datagrams of a period.
func (f Feed) Outage(during Period) Feed {
	return func(yield func(time.Duration, []byte) bool) {
		f(func(at time.Duration, datagram []byte) bool { return during(at) || yield(at, datagram) })
	}
}

// Delay makes the datagrams arrive later, in their order. With a [Drift], the source's whole clock is slow or fast.
func (f Feed) Delay(by Curve) Feed {
	return func(yield func(time.Duration, []byte) bool) {
		var last time.Duration
		f(func(at time.Duration, datagram []byte) bool {
			last = max(last, at+by(at))
			return yield(last, datagram)
		})
	}
}

// Bursts delivers the datagrams of each interval at its end.
func (f Feed) Bursts(interval time.Duration) Feed {
	return f.Delay(func(at time.Duration) time.Duration { return interval - at%interval })
}

// Reorder lets others overtake that share of the datagrams, for less than most.
func (f Feed) Reorder(seed uint64, share float64, most time.Duration) Feed {
	return f.stray(seed, share, most, false)
}

// Duplicate delivers that share of the datagrams again, less than most later.
func (f Feed) Duplicate(seed uint64, share float64, most time.Duration) Feed {
	return f.stray(seed, share, most, true)
}

func (f Feed) stray(seed uint64, share float64, most time.Duration, twice bool) Feed {
	return func(yield func(time.Duration, []byte) bool) {
		var late queue
		var n uint64
		for at, datagram := range f {
			n++
			chance := random(seed, n) / share
			if !late.release(at, yield) {
				return
			}
			if chance < 1 {
				late.put(at+time.Duration(chance*float64(most)), datagram)
			}
			if (chance >= 1 || twice) && !yield(at, datagram) {
				return
			}
		}
		late.release(math.MaxInt64, yield)
	}
}

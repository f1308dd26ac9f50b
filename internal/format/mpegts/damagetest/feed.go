// Package damagetest damages transport streams for tests, as networks, encoders and their clocks do.
//
// A [Feed] is datagrams with their times of arrival, so a test can run through a day of it at once, or send it by UDP.
// It promises that a Feed is the same each time it is read, and that its times never go back.
package damagetest

import (
	"context"
	"io"
	"math"
	"slices"
	"time"
)

// A Feed yields whole packets, and when they arrive. Whoever gets them may change them until they return.
type Feed func(yield func(at time.Duration, datagram []byte) bool)

// A Clip is a transport stream.
type Clip struct {
	Data   []byte
	Length time.Duration // of each of its tracks
}

const maxDatagram = 7 * packetSize

// Loop plays the clips in turn for ever, at the pace of their PCRs. Timestamps and continuity counters continue from
// one to the next, and the first PCR is 0.
func Loop(clips ...Clip) Feed {
	return func(yield func(time.Duration, []byte) bool) {
		var counters [1 << 13]byte
		var base int64
		for n := 0; ; n++ {
			c, begins := clips[n%len(clips)], duration(base)
			for at, datagram := range Play(c.Data) {
				for p := range packets(datagram) {
					p.shift(base)
					if p.hasPayload() {
						counters[p.pid()]++
					}
					p[3] = p[3]&0xf0 | counters[p.pid()]&15
				}
				if !yield(begins+min(at, c.Length), datagram) {
					return
				}
			}
			base += ticks(c.Length)
		}
	}
}

// Play plays a transport stream once, at the pace of the first PID that has PCRs. Its first PCR becomes 0.
func Play(stream []byte) Feed {
	return func(yield func(time.Duration, []byte) bool) {
		var first, elapsed int64
		var clock uint16
		for p := range packets(stream) {
			if pcr, ok := p.pcr(); ok {
				first, clock = pcr, p.pid()
				break
			}
		}
		datagram, last := make([]byte, 0, maxDatagram), first
		for p := range packets(stream) {
			pcr, ticked := p.pcr()
			ticked = ticked && p.pid() == clock
			if len(datagram) == maxDatagram || ticked && len(datagram) > 0 {
				if !yield(duration(elapsed), datagram) {
					return
				}
				datagram = datagram[:0]
			}
			if step := (pcr - last) & (wrap - 1); ticked {
				last = pcr
				if step < second {
					elapsed += step
				}
			}
			datagram = append(datagram, p...)
			packet(datagram[len(datagram)-packetSize:]).shift(-first)
		}
		yield(duration(elapsed), datagram)
	}
}

// Until ends the feed at a time.
func (f Feed) Until(end time.Duration) Feed {
	return func(yield func(time.Duration, []byte) bool) {
		f(func(at time.Duration, datagram []byte) bool { return at < end && yield(at, datagram) })
	}
}

// Send writes each datagram when it is due, until the feed ends or ctx is done. A write that fails is a loss.
func (f Feed) Send(ctx context.Context, to io.Writer) {
	began := time.Now()
	f(func(at time.Duration, datagram []byte) bool {
		time.Sleep(time.Until(began.Add(at)))
		_, _ = to.Write(datagram)
		return ctx.Err() == nil
	})
}

// A Curve is an amount of time that depends on the time in the feed.
type Curve func(at time.Duration) time.Duration

// Drift grows by that share of the time: 1e-4 is 8.64 s a day.
func Drift(share float64) Curve {
	return func(at time.Duration) time.Duration { return time.Duration(float64(at) * share) }
}

// Step is 0 before a time, and then so much.
func Step(when, by time.Duration) Curve {
	return func(at time.Duration) time.Duration {
		if at < when {
			return 0
		}
		return by
	}
}

// Wave swings from 0 to its height and back in each period.
func Wave(period, height time.Duration) Curve {
	return func(at time.Duration) time.Duration {
		return time.Duration(float64(height) * (1 - math.Cos(2*math.Pi*float64(at)/float64(period))) / 2)
	}
}

// Jitter is a random amount below most.
func Jitter(seed uint64, most time.Duration) Curve {
	return func(at time.Duration) time.Duration { return time.Duration(random(seed, uint64(at)) * float64(most)) }
}

// A Period says at which times of the feed something happens.
type Period func(at time.Duration) bool

// Between is one stretch of time.
func Between(from, to time.Duration) Period {
	return func(at time.Duration) bool { return at >= from && at < to }
}

// Spells is a stretch of random length below longest, somewhere in each interval but the first.
func Spells(seed uint64, interval, longest time.Duration) Period {
	return func(at time.Duration) bool {
		n := uint64(at / interval)
		into := at%interval - time.Duration(random(seed, 2*n)*float64(interval-longest))
		return n > 0 && into >= 0 && into < time.Duration(random(seed, 2*n+1)*float64(longest))
	}
}

// random returns the nth number of a sequence in [0, 1), by the finaliser of SplitMix64.
func random(seed, n uint64) float64 {
	x := (n+1)*0x9e3779b97f4a7c15 + seed*0xd1342543de82ef95
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return float64((x^x>>31)>>11) / (1 << 53)
}

// A queue holds what is delayed, in the order of arrival.
type queue struct {
	items []delayed
	spare [][]byte
}

type delayed struct {
	at   time.Duration
	data []byte
}

// put adds a copy of p, and returns that.
func (q *queue) put(at time.Duration, p []byte) []byte {
	var data []byte
	if n := len(q.spare); n > 0 {
		data, q.spare = q.spare[n-1], q.spare[:n-1]
	}
	i := len(q.items)
	for i > 0 && q.items[i-1].at > at {
		i--
	}
	q.items = slices.Insert(q.items, i, delayed{at, append(data[:0], p...)})
	return q.items[i].data
}

// release yields what has arrived by now, and reports whether more is wanted.
func (q *queue) release(now time.Duration, yield func(time.Duration, []byte) bool) bool {
	n := 0
	for ; n < len(q.items) && q.items[n].at <= now; n++ {
		if !yield(q.items[n].at, q.items[n].data) {
			return false
		}
		q.spare = append(q.spare, q.items[n].data)
	}
	q.items = slices.Delete(q.items, 0, n)
	return true
}

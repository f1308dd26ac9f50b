package trial

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"time"

	"weir/origin"
)

// A plan is a site and what happens to it.
type plan struct {
	channels  []channelPlan
	disk      [2]bool       // which origins have store.dir and a DVR
	prefer    bool          // channels fail back to encoder a
	strangers bool          // the origins are no pair, and each has an encoder of its own
	phase     time.Duration // by which b starts after a
	skew      time.Duration // by which the second origin's clock is ahead
	browser   bool
	faults    func(elapsed time.Duration) (fault, bool)
}

type channelPlan struct {
	name    string
	muxer   muxer
	both    bool // each encoder pushes to both origins; else a to the first and b to the second
	bFrames int
}

func (p plan) String() (text string) {
	for _, c := range p.channels {
		text += fmt.Sprintf("%s by -f %s as %s with %d B-frames to %s, ", c.name, c.muxer.name, c.muxer.file, c.bFrames,
			map[bool]string{true: "both origins", false: "one origin each"}[c.both])
	}
	return text + fmt.Sprintf("disks %v, failback %v, b %v after a, clocks %v apart", p.disk, p.prefer, p.phase, p.skew)
}

// A harm is what is done to an origin or an encoder.
type harm string

const (
	killed     harm = "is killed"
	terminated harm = "is terminated"
	frozen     harm = "is frozen"
	isolated   harm = "is cut off from everything"
	unlinked   harm = "is cut off from its peer" // of origins alone
)

// A fault harms an origin, or one encoder of each channel, or both. It leaves an origin that the
// edge reaches, with an encoder that works.
type fault struct {
	origin    harm
	which     int  // origin
	unwatched bool // no judge asks that origin, so that it has no viewers
	then      harm // is done to that origin in the middle of a split
	encoders  harm
	standby   bool // the encoders that are not on air
	wait      time.Duration
	lasts     time.Duration
}

// eachFaultOnce is the short form. Each fault hits what the one before has left on air, and the
// splits have left the window at the end.
func eachFaultOnce() plan {
	const lasts = 3 * time.Second
	return plan{
		channels: []channelPlan{{"plain", segments, true, 3}, {"low", lowDASH, false, 0}},
		disk:     [2]bool{true, false}, phase: 700 * time.Millisecond, browser: *browser,
		faults: inTurn(
			fault{origin: killed, which: 0, lasts: lasts},
			fault{origin: terminated, which: 1, lasts: time.Second},
			fault{origin: frozen, which: 0, lasts: lasts},
			fault{origin: unlinked, lasts: lasts},
			fault{origin: isolated, which: 0, lasts: lasts, unwatched: true, wait: window}, // or it may forget the last split
			fault{encoders: killed, lasts: time.Second},
			fault{encoders: frozen, lasts: lasts},
			fault{encoders: terminated, lasts: time.Second},
		),
	}
}

func inTurn(faults ...fault) func(time.Duration) (fault, bool) {
	return func(time.Duration) (f fault, ok bool) {
		if len(faults) == 0 {
			return fault{}, false
		}
		f, faults = faults[0], faults[1:]
		return f, true
	}
}

// byChance is the long form. The seed decides the site and the faults; the machine still decides
// which of two things that happen at once comes first.
func byChance(seed uint64, length time.Duration) plan {
	dice := rand.New(rand.NewPCG(seed, 2))
	oneIn := func(n int) bool { return dice.IntN(n) == 0 }
	upTo := func(d time.Duration) time.Duration {
		return time.Duration(dice.Int64N(int64(d))).Round(time.Millisecond)
	}
	p := plan{
		channels: []channelPlan{{"plain", segments, oneIn(2), []int{3, 0}[seed%2]}, {"low", []muxer{lowDASH, lowPOST, lowPOSTs}[dice.IntN(3)], oneIn(2), 0}},
		disk:     [2]bool{oneIn(2), oneIn(2)}, prefer: oneIn(2), phase: upTo(target), skew: skew.Truncate(time.Second), browser: *browser,
	}
	p.disk[dice.IntN(2)] = true
	var deck []fault // so that each kind has its turn
	p.faults = func(elapsed time.Duration) (f fault, ok bool) {
		harms := []harm{killed, terminated, frozen, isolated}
		if len(deck) == 0 {
			deck = []fault{{origin: unlinked}, {origin: unlinked, then: harms[dice.IntN(len(harms))]}}
			for _, h := range harms {
				deck = append(deck, fault{origin: h}, fault{encoders: h})
			}
			dice.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
		}
		f, deck = deck[0], deck[1:]
		f.which, f.standby, f.wait, f.lasts = dice.IntN(2), oneIn(5), upTo(target), upTo(4*target)
		f.unwatched = (f.origin == isolated || f.origin == unlinked) && oneIn(2)
		if f.origin != "" && oneIn(4) {
			f.encoders = harms[dice.IntN(len(harms))]
		}
		return f, elapsed < length
	}
	return p
}

// suffer does a fault and undoes it. It reports whether the site has become whole again.
func (s *site) suffer(f fault) bool {
	time.Sleep(f.wait)
	var repairs []func()
	var ending sync.WaitGroup
	if f.encoders != "" {
		for _, e := range s.victims(f) {
			repairs = append(repairs, s.harmEncoder(e, f.encoders, &ending))
		}
	}
	o, from := s.origins[f.which], time.Now()
	if f.origin != "" {
		o.unwatched.Store(f.unwatched)
		s.record.note("%s %s%s", o.name, f.origin, map[bool]string{true: ", and has no viewers"}[f.unwatched])
		repairs = append(repairs, s.superviseEncoders(o, f.origin), s.harmOrigin(f))
		if (f.origin == killed || f.origin == terminated) && from.Sub(s.healed) < window { // it may have lost that split
			o.forgot.Add(1)
		}
	}
	ending.Wait()
	time.Sleep(f.lasts)
	if f.unwatched && from.Sub(s.healed) < window { // its peer's window may have other segments of that split
		o.forgot.Add(1)
	}
	if f.then != "" {
		s.record.note("%s %s", o.name, f.then)
		repairs = append(repairs, s.superviseEncoders(o, f.then), s.harmOrigin(fault{origin: f.then, which: f.which}))
		if f.then != isolated {
			o.forgot.Add(1)
		}
		time.Sleep(f.lasts)
	}
	s.record.note("all is mended")
	for _, repair := range slices.Backward(repairs) {
		repair()
	}
	mended, cut := time.Now(), f.origin == isolated || f.origin == unlinked
	if cut { // a request that the cut has lost may still time out, and begin a split
		time.Sleep(1200 * time.Millisecond)
	}
	ok := s.await("the origins are in step again", s.paired)
	if cut {
		s.healed = time.Now()
		s.record.split(from, s.healed)
	}
	// For a segment, an encoder's health may be that of before the fault. An origin needs a whole one
	// more before it can tell that its peer's encoder is its own.
	rest := target * 5 / 4
	if f.origin != "" && f.origin != unlinked || f.then != "" {
		rest += target
	}
	time.Sleep(time.Until(mended.Add(rest)))
	o.unwatched.Store(false)
	ok = ok && s.await("every push arrives again", s.whole)
	s.record.note("the site is whole: %v;%s", ok, s.onAir())
	return ok
}

// superviseEncoders returns what restarts the encoders that have ended with their only origin, as a supervisor would.
// FFmpeg exits if that goes away in the middle of an upload, whatever its options say. Any other exit is a finding.
func (s *site) superviseEncoders(o *originHost, h harm) (restart func()) {
	var running []*encoder
	for _, e := range s.encoders {
		if h == unlinked || len(e.ways) != 1 || e.ways[o] == nil {
			continue
		}
		hadEnded := e.ended.Swap(true)
		if !hadEnded {
			running = append(running, e)
		}
	}
	return func() {
		for _, e := range running {
			s.revive(e)
		}
	}
}

// revive starts an encoder if it has ended.
func (s *site) revive(e *encoder) {
	select {
	case <-e.done:
		s.startEncoder(e)
	default:
		e.ended.Store(false)
	}
}

func (s *site) harmOrigin(f fault) (repair func()) {
	o, from := s.origins[f.which], time.Now()
	switch f.origin {
	case frozen:
		o.signal(syscall.SIGSTOP)
		return func() { o.signal(syscall.SIGCONT); s.record.outage(o.name, from, time.Now()) }
	case isolated:
		return cutAll(append(slices.Clone(o.ways), s.origins[1-f.which].fromPeer))
	case unlinked:
		return cutAll([]*relay{s.origins[0].fromPeer, s.origins[1].fromPeer})
	}
	s.endOrigin(o, f.origin.signal())
	return func() { s.startOrigin(o); s.record.outage(o.name, from, time.Now()) }
}

func (s *site) harmEncoder(e *encoder, h harm, ending *sync.WaitGroup) (repair func()) {
	s.record.note("%v %s", e, h)
	switch h {
	case frozen:
		e.signal(syscall.SIGSTOP)
		return func() { e.signal(syscall.SIGCONT) }
	case isolated:
		var ways []*relay
		for _, r := range e.ways {
			ways = append(ways, r)
		}
		return cutAll(ways)
	}
	ending.Go(func() { // FFmpeg does not end while it waits for an origin, and a supervisor would not wait
		kill := time.AfterFunc(target, func() { e.signal(syscall.SIGKILL) })
		defer kill.Stop()
		s.end(e.process, h.signal())
	})
	return func() { s.revive(e) }
}

func (h harm) signal() syscall.Signal {
	if h == terminated {
		return syscall.SIGTERM
	}
	return syscall.SIGKILL
}

func cutAll(ways []*relay) (mend func()) {
	var mends []func()
	for _, r := range ways {
		mends = append(mends, r.cut())
	}
	return func() {
		for _, mend := range mends {
			mend()
		}
	}
}

// victims returns the encoder of each channel that a fault harms: never the only one of the origin
// that the fault leaves.
func (s *site) victims(f fault) (victims []*encoder) {
	for _, e := range s.encoders {
		hit := (e.name == s.encoderOnAir(e.channel.name)) != f.standby
		if f.origin != "" && !e.channel.both {
			hit = e.ways[s.origins[f.which]] != nil
		}
		if hit && !slices.ContainsFunc(victims, func(v *encoder) bool { return v.channel.name == e.channel.name }) {
			victims = append(victims, e)
		}
	}
	return victims
}

func (s *site) encoderOnAir(channel string) string {
	info, _ := s.stream(s.origins[0], channel)
	if i := slices.IndexFunc(info.Encoders, func(e origin.EncoderInfo) bool { return e.OnAir }); i >= 0 {
		return info.Encoders[i].Name
	}
	return "a"
}

// onAir says who leads each channel, with which encoder and why.
func (s *site) onAir() (text string) {
	for _, c := range s.plan.channels {
		for _, o := range s.origins {
			if info, _ := s.stream(o, c.name); info.Role == "leader" {
				text += fmt.Sprintf(" %s leads %s@%s (%s)", o.name, c.name, s.encoderOnAir(c.name), info.OnAirWhy)
			}
		}
	}
	return text
}

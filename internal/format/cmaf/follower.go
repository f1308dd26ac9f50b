package cmaf

import "time"

// An Event is where in a chunk the bytes that a [Follower] took end.
type Event uint8

const (
	None Event = iota // somewhere
	Head              // with a moof: what the chunk says of itself is known
	End               // with the mdat: the chunk is whole
)

// A Fragment is a chunk by what it says of itself, before its init segment is known.
type Fragment struct {
	outlined
	brands Brands
}

// Brands are those of the styp in front of the chunk.
func (f *Fragment) Brands() Brands { return f.brands }

// Begin is where the chunk begins in the stream, see [Chunk.Offset].
func (f *Fragment) Begin() int64 { return f.start }

// End is where its mdat ends; 0 while only its moof is known.
func (f *Fragment) End() int64 { return f.end }

// Span is what a fragment says together with its init segment.
type Span struct {
	Start time.Duration // media time of the first sample of the leading track
	Dur   time.Duration // of its samples
	// Timed says that Start and Dur are known: the track is of the init segment, and has samples.
	Timed       bool
	Negative    bool // it is not timed because its decode time is below zero, which the format does not allow
	Independent bool // a decoder can start here
}

// Span completes the fragment by what the init segment says. nil is none: then nothing is timed.
func (f *Fragment) Span(init *Init) Span {
	o := Outline{chunks: []outlined{f.outlined}}
	lead := o.leading(init)
	if lead == nil || lead.Timescale == 0 {
		return Span{}
	}
	for i := range f.shares {
		if f.shares[i].track != lead.ID {
			continue
		}
		t := f.shares[i].timing(init)
		from, ok := mediaTime(t.BaseTime, lead.Timescale)
		to, ok2 := mediaTime(t.BaseTime+t.Duration, lead.Timescale)
		return Span{
			Start: from, Dur: to - from, Timed: ok && ok2 && to > from, Negative: !ok && int64(t.BaseTime) < 0,
			Independent: init.startsIndependent(f.shares),
		}
	}
	return Span{}
}

// A Follower finds the chunks of a stream while it comes in, like a [Scanner], and says when
// the moof of one is there and when its mdat is. It holds one moof of at most 1 MiB. It is for
// one goroutine.
type Follower struct {
	scan  Scanner
	event Event
	last  Fragment
}

// NewFollower starts at a box boundary.
func NewFollower() *Follower {
	f := &Follower{}
	f.scan.follower, f.scan.ftyp = f, -1
	return f
}

// Next takes bytes up to the next event and returns how many those were. An error is final: what
// follows cannot be told apart any more.
func (f *Follower) Next(p []byte) (n int, event Event, err error) {
	f.event = None
	for n < len(p) && f.event == None && f.scan.err == nil {
		took, _ := f.scan.some(p[n:], nil)
		n += took
	}
	return n, f.event, f.scan.err
}

// Fragment is the chunk that the last event was of.
func (f *Follower) Fragment() Fragment {
	if f.event == Head {
		return Fragment{outlined{start: f.scan.start, moof: f.scan.moof, shares: f.scan.now}, f.scan.brands}
	}
	return f.last
}

// Boundary says that the bytes so far end with a box, and with no moof that waits for its mdat.
func (f *Follower) Boundary() bool { return f.scan.Boundary() }

// Init is the init segment that stood in the stream, nil before there was one.
func (f *Follower) Init() *Init { return f.scan.init }

// InitAt is where that init segment is, as [Scanner.InitAt], and At how far the stream has come.
func (f *Follower) InitAt() (from, to int64) { return f.scan.InitAt() }

// At is where in the stream the next byte is.
func (f *Follower) At() int64 { return f.scan.pos }

// Rebase makes at the offset of the beginning of the present chunk.
func (f *Follower) Rebase(at int64) {
	s := &f.scan
	s.from, s.to, s.ftyp = at, at, -1 // behind us
	s.pos, s.moof, s.start = s.pos-s.start+at, s.moof-s.start+at, at
}

// Forget has offsets go on as if the chunk that just ended had not come.
func (f *Follower) Forget() { f.Rebase(f.last.start) }

// Moved is the fragment with its offsets moved by so many bytes.
func (f Fragment) Moved(by int64) Fragment {
	f.start, f.moof, f.end = f.start+by, f.moof+by, f.end+by
	return f
}

// Held is how many bytes of memory the boxes take that are being read.
func (f *Follower) Held() int { return cap(f.scan.buf) }

// Over reports whether what came last is what a file of fragments ends with, an mfra.
func (f *Follower) Over() bool { return f.scan.over }

// Add takes a fragment into an outline, as if its bytes had been written.
func (o *Outline) Add(f *Fragment) {
	if !o.full {
		o.add(f.outlined)
	}
}

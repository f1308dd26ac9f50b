package replica

import (
	"context"
	"errors"
	"time"

	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/redundancy/splice"
	"weir/origin/internal/storage/recording"
	"weir/playlist"
)

// Greet implements [pair.Channel].
func (ro paired) Greet() pair.Greeting {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	return pair.Greeting{Settings: ro.settings(), Took: ro.took, Foreign: ro.peerForeign, Removed: ro.in.State() == ingest.StateRemoved}
}

// Fail implements [pair.Channel].
func (ro paired) Fail(err error) {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	ro.sending = nil
	if ro.Leading {
		ro.refused = pair.Refusal(err)
		ro.gate.Open()
	}
}

// A session sends the changes of a channel that this origin leads. The channel's lock guards it.
type session struct {
	ro      *Role
	holding *pair.Holding
	opened  time.Time
	cursors map[*packager.Rendition]*cursor
	bridge  *pair.Bridge
	acked   bool // the follower has taken an update

	// What the follower has, or is being sent.
	serial, state, ranges    uint64
	multivariant             *playlist.Multivariant
	current, inStep, joining bool
}

type cursor struct {
	*pair.Cursor
	state uint64
}

// Begin implements [pair.Channel].
func (ro paired) Begin(h *pair.Holding) (pair.Session, error) {
	now := time.Now()
	ro.mu.Lock()
	defer ro.mu.Unlock()
	if !ro.Leading || ro.pub.Status().Closed {
		return nil, pair.ErrFollows
	}
	if ro.newcomer > 0 && ro.passNumbers(h) {
		return nil, pair.Conflict("the follower's recording has higher numbers")
	}
	ro.compareSettings(h.Settings)
	if ro.newcomer >= 0 && h.Target <= sequence.MaxRaised && !ro.pub.Rule().Chosen.After(h.TargetChosen) {
		ro.pub.RaiseTarget(h.Target, "the other origin has raised it while the two were apart")
	}
	for _, d := range h.Ranges {
		if _, _, err := ro.opts.AddRange(d); err != nil {
			ro.pub.Log.Warn("date range that was added at the other origin during a split is lost", "error", err)
		}
	}
	s := &session{ro: ro.Role, holding: h, opened: now, cursors: map[*packager.Rendition]*cursor{}}
	if h.Watched && ro.switcher.OnAir != nil {
		s.spareFork()
	}
	ro.sending, ro.took = s, false
	return s, nil
}

// passNumbers has the channel go on above the follower's numbers, and reports whether it is still below them. The
// follower would drop all its segments that have higher numbers than the leader's.
func (ro *Role) passNumbers(h *pair.Holding) (below bool) {
	f := pair.Floor{NewWindow: true, Next: map[string]uint64{}}
	for _, r := range ro.pub.Renditions() {
		theirs := h.Renditions[r.Name]
		f.Next[r.Name], f.Timeline = theirs.Behind(), max(f.Timeline, theirs.Timeline)
		below = below || !r.Status().Gone && r.Status().ListedFrom < theirs.Next
	}
	if sw := ro.switcher; below && sw.Floor == nil {
		sw.EndDirect()
		sw.Floor, sw.OnAir = &f, nil
	}
	return below
}

func (s *session) cursor(r *packager.Rendition) *cursor {
	if s.cursors[r] == nil {
		h := s.holding.Renditions[r.Name]
		s.cursors[r] = &cursor{Cursor: pair.NewCursor(r.Whole(), &h, s.holding.Depth)}
	}
	return s.cursors[r]
}

// Next implements [pair.Session].
func (s *session) Next(ctx context.Context) (*pair.Update, error) {
	for {
		if u, err := s.collect(); u != nil || err != nil {
			return u, err
		}
		var poll <-chan time.Time
		if s.joining { // no change signals the end of splice.AudioTrails; only this goroutine writes the field
			poll = time.After(splice.AudioTrails / 4)
		}
		select {
		case <-poll:
		case <-s.ro.gate.Changes():
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// collect returns what has changed since the last update; nil: nothing that the follower needs.
func (s *session) collect() (*pair.Update, error) {
	ro, now := s.ro, time.Now()
	ro.mu.Lock()
	defer ro.mu.Unlock()
	pub, handsOver := ro.pub, !ro.handsOverBy.IsZero()
	if ro.sending != s || pub.Status().Closed {
		return nil, pair.ErrFollows
	}
	s.serial = ro.gate.Send()
	u := &pair.Update{Current: true, Outrun: ro.outrun}
	if s.state != ro.in.Revision()+1 {
		s.state, u.Channel = ro.in.Revision()+1, &pair.ChannelUpdate{ChannelState: ro.switcher.Snapshot(), Names: pub.Status().Epoch, Floor: ro.switcher.Floor, AirFor: now.Sub(ro.switcher.Since)}
		u.Channel.Preambles, u.Channel.Air = nil, new(ro.switcher.Air)
		if pub.Rule().Target > 0 {
			u.Channel.Names, u.Channel.Block = pub.Rule().Epoch, pub.Rule().Block
		}
	}
	if s.ranges != pub.Status().RangesRevision+1 {
		s.ranges, u.Ranges = pub.Status().RangesRevision+1, new(pub.Status().Ranges.State())
	}
	if m := pub.View.Newest(); m != s.multivariant {
		s.multivariant, u.Multivariant = m, m
	}
	in := pair.Reading{Update: u, Budget: min(s.holding.Batch, pair.MaxBytes) / int64(max(1, len(pub.Renditions()))), Load: s.load, Now: now}
	for _, r := range pub.Renditions() {
		if !handsOver && s.awaitsVideo(r, now) {
			u.Joining = true
			continue
		}
		cur, is := s.cursor(r), r.Status()
		u.Skips = handsOver && cur.Hurry(r.Whole()) || u.Skips
		x, more := cur.Advance(r.Whole(), in)
		u.Joining = u.Joining || cur.Joining()
		if x == nil {
			continue
		}
		x.Name = r.Name
		if cur.state != is.Revision+1 || len(x.Segments) > 0 {
			cur.state, x.State = is.Revision+1, &pair.RenditionState{RenditionState: r.Snapshot(recording.Reservation{}), Format: is.Format, Language: r.Language, NewWindow: is.NewWindow}
		}
		u.Current = u.Current && !more
		if !more && x.State != nil {
			x.State.Next = is.Next
		}
		u.Renditions = append(u.Renditions, *x)
	}
	u.InStep, u.HandOver = s.current && u.Current, handsOver && u.Current
	if u.Joining {
		u.Bridge = s.bridge
	}
	ro.peerCountsUp = ro.peerCountsUp || u.HandOver && u.Joining
	if s.inStep && u.Empty() {
		ro.gate.Ack(s.serial)
		return nil, nil
	}
	s.current, s.inStep, s.joining = u.Current, u.InStep, u.Joining
	return u, nil
}

// load reads a segment from the disk; nil: that fails, and the follower gets a gap.
func (s *session) load(at seglog.Ref) *spool.Buffer {
	buf, err := s.ro.opts.Load(at)
	if err != nil && !errors.Is(err, seglog.ErrGone) {
		s.ro.pub.Env.Faults.Of("unreadable segment", s.ro.pub.Name).Warn(s.ro.pub.Log, "cannot read a segment's media from disk (store.dir): the other origin gets a gap", "error", err)
	}
	return buf
}

// Ack implements [pair.Session].
func (s *session) Ack(u *pair.Update) {
	ro := s.ro
	ro.mu.Lock()
	defer ro.mu.Unlock()
	if ro.sending != s {
		return
	}
	s.acked, ro.refused = true, ""
	if u.Current {
		ro.gate.Ack(s.serial)
	} else {
		ro.gate.Open()
	}
	if u.HandOver && !ro.handsOverBy.IsZero() {
		ro.yield(false, time.Now())
	}
}

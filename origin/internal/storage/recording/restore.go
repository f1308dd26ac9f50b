package recording

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/storage/seglog"
	"weir/origin/internal/channel/daterange"
)

const (
	// maxGaps is how many segments at most are taken for lost in the middle of a log, if the timeline changes there.
	maxGaps = 64
	// MaxLost is how many gaps at most stand in for what a disk has refused. They cover a DVR of two hours.
	MaxLost = 8192
)

// ErrNothing is the error of a channel that published nothing.
var ErrNothing = errors.New("nothing was published")

// Restored is what a channel's log says of it.
type Restored struct {
	Channel    ChannelState
	Ranges     *daterange.State  // nil: it has none
	Depth      DepthState        // zero: the log does not say
	Renditions []RenditionState  // in their order
	Inits      map[string][]byte // init segments, by name
	Missing    bool              // part of what was durable is missing
	Clean      bool              // the origin before ended in order
	Behind     bool              // the disk has refused its last segments, which viewers have got

	log     *seglog.Log
	entries map[string][]*seglog.Entry // by rendition
}

// Channels returns the names of the channels that have a log.
func (s *Store) Channels() ([]string, error) { return s.dir.channels() }

// Restore opens the log of a channel and reads what it says. The error is [ErrNothing] where the channel had not
// published anything. What else cannot be read is left on disk: see [Unreadable].
func (s *Store) Restore(c Channel) (*Restored, error) {
	log := s.opts.Log.With("channel", c.Name)
	l, rec, err := seglog.Open(s.dir.logOptions(c))
	if err != nil {
		log.Error("cannot read the channel from disk: its files stay as they are, and it begins again in memory only", "dir", s.dir.live(c.Name), "error", err)
		return nil, Unreadable{err}
	}
	for _, cut := range rec.Cut {
		log.Warn("the channel's log on disk is damaged or was cut: what is missing is a gap", "reason", cut.String())
	}
	r := &Restored{Inits: rec.Blobs, Missing: rec.Missing, Clean: s.dir.clean, Behind: s.dir.isBehind(c.Name), log: l}
	if err := r.read(rec, func(key string, err error) {
		log.Warn("cannot restore a state of the channel", "key", key, "error", err)
	}); err != nil {
		if !errors.Is(err, ErrNothing) {
			log.Error("cannot restore the channel from disk: it begins again", "error", err)
		}
		return nil, errors.Join(err, l.Close())
	}
	if rec.Missing {
		log.Error("part of what was durable is missing on disk: the channel continues with much higher numbers", "dir", s.dir.live(c.Name))
	}
	// Viewers see what is published before the log has it, so the first entries must not wait for a file.
	if err := l.Prepare(); err != nil {
		log.Warn("cannot begin a file of the channel's log: the next write tries again", "dir", s.dir.live(c.Name), "error", err)
	}
	return r, nil
}

// Unreadable is the error of a channel whose log cannot be opened. Nothing may be written in its place.
type Unreadable struct{ error }

// Unwrap returns the cause.
func (u Unreadable) Unwrap() error { return u.error }

// Close closes the log of a channel that is not restored after all.
func (r *Restored) Close() error { return r.log.Close() }

// read reads the states. skipped is called for each that cannot be read and that the others can do without.
func (r *Restored) read(rec *seglog.Recovered, skipped func(key string, err error)) (err error) {
	text, ok := rec.State[channelKey]
	if !ok {
		return ErrNothing
	}
	if r.Channel, err = decode[ChannelState](channelKey, text); err != nil {
		return err
	}
	if r.Channel.Epoch == "" || r.Channel.Target <= 0 {
		return ErrNothing
	}
	if text := rec.State[rangesKey]; text != nil {
		if s, err := decode[daterange.State](rangesKey, text); err == nil {
			r.Ranges = &s
		} else {
			skipped(rangesKey, err)
		}
	}
	if text := rec.State[depthKey]; text != nil {
		if r.Depth, err = decode[DepthState](depthKey, text); err != nil {
			skipped(depthKey, err)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(rec.State)) {
		if !strings.HasPrefix(key, renditionKey) {
			continue
		}
		s, err := decode[RenditionState](key, rec.State[key])
		if err != nil || s.Name == "" {
			skipped(key, err)
			continue
		}
		r.Renditions = append(r.Renditions, s)
	}
	slices.SortStableFunc(r.Renditions, func(a, b RenditionState) int { return cmp.Compare(a.Order, b.Order) })
	r.entries = byRendition(rec.Entries)
	return nil
}

// Entries returns how many segments the log has.
func (r *Restored) Entries() (n int) {
	for _, list := range r.entries {
		n += len(list)
	}
	return n
}

// Floors returns for each rendition that has segments the first number above them: also for those of which all
// else is lost.
func (r *Restored) Floors() map[string]uint64 {
	floors := map[string]uint64{}
	for name, list := range r.entries {
		for _, e := range list {
			floors[name] = max(floors[name], e.Number+1)
		}
	}
	return floors
}

// A RestoredSegment is a segment that the log has.
type RestoredSegment struct {
	SegmentState
	Number   uint64
	Date     time.Time
	Duration time.Duration
	Init     string     // name of the init segment that it needs; "": none
	Body     seglog.Ref // where its media are; zero: it is a gap
	Err      error      // why its state cannot be read: it is a gap
}

// Segments returns the segments of a rendition, by number. A power cut can take entries out of the middle of a log:
// gaps stand in for them, as what is on either side was published, so they were, too.
func (r *Restored) Segments(rendition string) []RestoredSegment {
	entries := r.entries[rendition]
	all := make([]RestoredSegment, 0, len(entries))
	var void uint64
	if i := slices.IndexFunc(r.Renditions, func(s RenditionState) bool { return s.Name == rendition }); i >= 0 {
		void = r.Renditions[i].Void
	}
	var last SegmentState
	for _, e := range entries {
		s := RestoredSegment{Number: e.Number, Date: e.Date.UTC(), Duration: e.Duration, Init: e.Blob, Body: e.Body}
		s.SegmentState, s.Err = decode[SegmentState]("entry", e.Meta)
		if s.Err != nil {
			s.SegmentState, s.Body = SegmentState{Timeline: last.Timeline, Epoch: last.Epoch, Ext: ".gap", Slew: last.Slew, Listed: e.Date.UnixMilli(), Lag: last.Lag}, seglog.Ref{}
		}
		if s.Init != "" && r.Inits[s.Init] == nil {
			s.Body = seglog.Ref{} // nothing plays it without
		}
		s.Epoch = cmp.Or(s.Epoch, r.Channel.Epoch)
		if void > 0 && s.Number >= void {
			s.Skips = 0 // it was taken back
		}
		last, all = s.SegmentState, append(all, s)
	}
	out := make([]RestoredSegment, 0, len(all))
	for _, s := range withoutSkipped(all) {
		if len(out) > 0 {
			out = append(out, r.lost(&out[len(out)-1], &s)...)
		}
		out = append(out, s)
	}
	return out
}

// withoutSkipped removes the segments whose numbers a later one says were left out. It begins with the last, because
// a segment that is removed has no say: the numbers that it left out may have been recorded since.
func withoutSkipped(all []RestoredSegment) []RestoredSegment {
	first := len(all)
	for _, s := range slices.Backward(all) {
		if first == len(all) || s.Number < cmp.Or(all[first].Skips, all[first].Number) {
			first--
			all[first] = s
		}
	}
	return all[first:]
}

// lost returns gaps for the segments between two, if they can have been that many.
func (r *Restored) lost(was, next *RestoredSegment) (gaps []RestoredSegment) {
	from := was.Date.Add(was.Duration)
	n, lasts := cmp.Or(next.Skips, next.Number)-was.Number-1, next.Date.Sub(from)
	if n == 0 || n > MaxLost || n > maxGaps && next.Timeline != was.Timeline || lasts <= 0 || was.Err != nil {
		return nil
	}
	each := lasts / time.Duration(n)
	if int(each.Round(time.Second)/time.Second) > r.Channel.Target {
		return nil
	}
	each = max(time.Millisecond, each).Truncate(time.Microsecond)
	is := was.SegmentState
	is.Timed, is.Start, is.Tags, is.Skips = false, 0, nil, 0
	for k := range n {
		gaps = append(gaps, RestoredSegment{SegmentState: is, Number: was.Number + 1 + k, Date: from.Add(time.Duration(k) * each), Duration: each, Init: was.Init})
	}
	return gaps
}

// A Programme is what the log files of a finished programme say of it.
type Programme struct {
	Log     *seglog.Reader
	Inits   map[string][]byte // init segments, by name
	Unread  bool              // the disk returned errors: another attempt may find more
	entries map[string][]*seglog.Entry
}

// ReadProgramme opens the log files of a finished programme.
func ReadProgramme(o seglog.Options) (*Programme, error) {
	l, rec, err := seglog.Read(o)
	if err != nil {
		return nil, err
	}
	return &Programme{l, rec.Blobs, rec.Unread, byRendition(rec.Entries)}, nil
}

// Segments returns the segments of a rendition up to the number last, but for those whose state cannot be read.
// Epoch is empty where it is the channel's.
func (p *Programme) Segments(rendition string, last uint64) []RestoredSegment {
	out := make([]RestoredSegment, 0, len(p.entries[rendition]))
	for _, e := range p.entries[rendition] {
		if state, err := decode[SegmentState]("entry", e.Meta); err == nil && e.Number <= last {
			out = append(out, RestoredSegment{SegmentState: state, Number: e.Number, Date: e.Date, Duration: e.Duration, Init: e.Blob, Body: e.Body})
		}
	}
	return withoutSkipped(out)
}

// byRendition returns the entries of each rendition, by number. Of those with one number it keeps the latest round.
func byRendition(list []seglog.Entry) map[string][]*seglog.Entry {
	out := map[string][]*seglog.Entry{}
	for i := range list {
		name, _ := parseStream(list[i].Stream)
		out[name] = append(out[name], &list[i])
	}
	for name, entries := range out {
		slices.SortStableFunc(entries, func(a, b *seglog.Entry) int {
			if a.Number != b.Number {
				return cmp.Compare(a.Number, b.Number)
			}
			_, x := parseStream(a.Stream)
			_, y := parseStream(b.Stream)
			return cmp.Compare(y, x)
		})
		out[name] = slices.CompactFunc(entries, func(a, b *seglog.Entry) bool { return a.Number == b.Number })
	}
	return out
}

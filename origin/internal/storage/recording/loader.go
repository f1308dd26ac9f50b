package recording

import (
	"hash/maphash"
	"log/slog"
	"reflect"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/transport/spool"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/uploads"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// A Loader reads the segments of a restored channel into memory.
type Loader struct {
	Channel string
	Source  Source
	Store   *uploads.Store // of the channel, which is charged for them
	Slab    *spool.Slab
	Seed    maphash.Seed
	Clock   *Clock
	Faults  *faultlog.Log
	Log     *slog.Logger

	inits  map[string]*live.Init // by name, each with one reference, which the loader has
	moment func(date time.Time, lag int64) time.Time
}

// Open creates the init segments that the log has.
func (l *Loader) Open(from *Restored) {
	l.inits, l.moment = map[string]*live.Init{}, l.Clock.Moments()
	for name, raw := range from.Inits {
		l.inits[name] = live.NewInit(name, l.Store.NewUpload(l.Slab, l.Seed, raw), raw)
	}
}

// Close releases the init segments. The renditions that use one need references of their own.
func (l *Loader) Close() {
	for _, i := range l.inits {
		l.Store.Release(i.Upload)
	}
}

// Load returns a rendition's segments from the index first on with their media, which reading checks. It adds the older
// ones to the rendition's index.
func (l *Loader) Load(s *RenditionState, segments []RestoredSegment, first int, view *live.Rendition) (log []*live.Segment, lastTags *playlist.SegmentTags) {
	for i := range segments {
		x := &segments[i]
		if x.Err != nil {
			l.Faults.Of("unreadable entry", l.Channel).Warn(l.Log, "cannot read a segment's entry in the channel's log (store.dir): the segment becomes a gap", "rendition", s.Name, "segment", x.Number, "error", x.Err)
		}
		if !reflect.DeepEqual(x.Tags, lastTags) { // memory has equal ones once
			lastTags = x.Tags
		}
		listed := l.moment(time.UnixMilli(x.Listed), x.Lag)
		if i < first {
			is := media.Segment{Number: x.Number, Timeline: x.Timeline, Epoch: x.Epoch, Ext: x.Ext, Date: x.Date, Slew: x.Slew, Duration: x.Duration, Gap: x.Body.IsZero(), Init: l.inits[x.Init].Indexed(), Tags: lastTags}
			view.Index.Keep(&is, x.Body, listed, listed.Add(s.Longest+max(view.Retention, s.Longest+x.Duration)))
			continue
		}
		seg := &live.Segment{
			Number: x.Number, Timeline: x.Timeline, Epoch: x.Epoch, Name: dvr.SegmentName(x.Epoch, x.Number, x.Ext), Duration: x.Duration, Date: x.Date, Slew: x.Slew,
			Init: l.inits[x.Init], Listed: listed, Recorded: true, Start: x.Start, Timed: x.Timed, Tags: lastTags,
		}
		log = append(log, seg)
		if x.Body.IsZero() {
			continue
		}
		buf, err := Load(l.Slab, l.Source, x.Body)
		if err != nil {
			l.Faults.Of("unreadable segment", l.Channel).Warn(l.Log, "cannot read a segment's media from disk (store.dir): the segment becomes a gap", "rendition", s.Name, "segment", seg.Number, "error", err)
			continue
		}
		seg.Disk.Store(new(x.Body)) // a pointer to x.Body would keep the whole list in memory
		seg.Upload = &pushed.Upload{Buffer: buf, Done: listed, Probe: pushed.Inspect(buf)}
		l.Store.ChargeUpload(seg.Upload)
		if seg.Init != nil {
			seg.Upload.Complete(seg.Init.Upload.Init)
		}
		seg.Header = response.MediaHeader(response.ContentType(x.Ext, cmaf.HasVideo(s.Tracks)), seg.Name)
	}
	return log, lastTags
}

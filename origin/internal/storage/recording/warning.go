package recording

import (
	"fmt"
	"time"

	"weir/internal/base/problem"
	"weir/internal/format/units"
)

// A cut is a removal of media before their time.
type cut struct {
	at     time.Time
	reason string
}

// warnFor is how long a cut is warned of at least.
const warnFor = 10 * time.Minute

// A brokenPin is a removal of pinned media.
type brokenPin struct {
	at              time.Time
	channel, reason string
}

// warnOfPinFor is how long that is warned of.
const warnOfPinFor = time.Hour

// Warnings tells operators what has been removed for want of room.
func (s *Store) Warnings() problem.List {
	all := s.dvrWarnings()
	if b := s.broken.Load(); b != nil && time.Since(b.at) < warnOfPinFor {
		remedy := map[string]string{
			removedByChannel: "raise its dvr_max",
			removedByTotal:   "remove recordings (weir vod remove), or raise store.max",
			removedByFree:    "remove recordings or videos, or give store.dir a larger disk",
		}
		all = append(all, problem.Newf(problem.RecordingCut, b.channel, "channel %s has lost a part of an event or of a planned recording, "+
			"because no other catch-up was left to make room: %s", b.channel, remedy[b.reason]))
	}
	return all
}

// dvrWarnings says that the DVR is being cut short, which share the assets have in that, and what helps. It is
// silent about a configured Max that the channels fill by themselves, since that is what the limit is for.
func (s *Store) dvrWarnings() problem.List {
	c, limits := s.cut.Load(), s.dir.limits.Load()
	if c == nil && !limits.AssetsApart {
		return nil
	}
	if c == nil {
		c = &cut{reason: removedByTotal} // a default limit is reported before its first cut, and after a restart
	}
	assets, most := s.assets.Load(), limits.Max
	dvr := max(0, s.bytes.Load()-assets)
	counted := dvr + assets
	if limits.AssetsApart {
		counted = dvr
	}
	// A full store swings between lowMax and 100 %, and a large one takes long to do so.
	full := c.reason == removedByTotal && most > 0 && counted >= most/100*(lowMax-2)
	var cause, remedy string
	code := problem.DVRLimitReached
	switch {
	case !full && time.Since(c.at) > warnFor:
		return nil
	case c.reason == removedByFree:
		code = problem.DVRDiskFull
		cause = fmt.Sprintf("the disk is nearly full (store.keep_free), with %s of DVR and %s of recordings",
			units.Size(dvr), units.Size(assets))
		remedy = "remove recordings or videos, or give store.dir a larger disk"
	case limits.AssetsApart:
		cause = fmt.Sprintf("it has reached its default limit of %s, towards which recordings do not count", units.Size(most))
		remedy = "shorten dvr, or set store.max"
	case assets >= most/10:
		cause = fmt.Sprintf("recordings take %s of store.max, which is %s", units.Size(assets), units.Size(most))
		remedy = "remove recordings (weir vod remove), or raise store.max"
	default:
		return nil
	}
	return problem.List{problem.New(code, "", "the oldest part of the DVR is deleted early, so new recordings may lack their start, because "+
		cause+": "+remedy)}
}

package sequence

import (
	"path"
	"time"
)

// MissingInits records which init segment each rendition needs, by the path of its media playlist. FFmpeg
// uploads media before the init segment, so only media that arrive more than two target durations after the
// playlist named it are refused, with "412 missing init" (DASH-IF Ingest 1.2). By then segments that
// need it are gaps.
type MissingInits map[string]neededInit

type neededInit struct {
	mapPath  string
	dir, ext string        // of the media that need it
	since    time.Time     // when it was found missing; zero: it is uploaded
	grace    time.Duration // how long it may be missing
}

// Note records which init segment the playlist pushed at from names.
func (w MissingInits) Note(from string, p *Playlist, f Files, now time.Time) {
	last := p.Last()
	if last.InitPath == "" {
		delete(w, from)
		return
	}
	next := neededInit{mapPath: last.InitPath, dir: path.Dir(last.Path), ext: path.Ext(last.Path), grace: 2 * time.Duration(p.TargetDuration) * time.Second}
	if f.Complete(next.mapPath) == nil {
		next.since = now
		if w[from].mapPath == next.mapPath && !w[from].since.IsZero() {
			next.since = w[from].since
		}
	}
	w[from] = next
}

// Needs returns the path of the init segment that the playlist pushed at from names; "": none.
func (w MissingInits) Needs(from string) string { return w[from].mapPath }

// Missing returns the path of the init segment that the media at p need and that is overdue; "": there
// is none. If p may belong to several renditions, all of them must lack theirs.
func (w MissingInits) Missing(p string, f Files, now time.Time) (mapPath string) {
	dir, ext := path.Dir(p), path.Ext(p)
	for _, x := range w {
		if x.mapPath == p {
			return "" // p is an init segment itself
		}
	}
	for _, x := range w {
		if x.dir != dir || x.ext != ext {
			continue
		}
		if f.Complete(x.mapPath) != nil || f.Arriving(x.mapPath) || x.since.IsZero() || now.Sub(x.since) <= x.grace {
			return ""
		}
		mapPath = x.mapPath
	}
	return mapPath
}

package ingest

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/grid"
	"weir/origin/internal/input/mpdingest"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/input/uploads"
)

// streams are the streams of a channel, and the MPDs that describe them. They are published by the
// channel's sequencer, and guarded by its lock.
//
// FFmpeg 5.1.9's dash muxer opens a PUT for each segment and track at the cut, the first of them before
// the MPD and the init segments are there. It sends the MPD again with each segment; without -b:v that
// has no bandwidth until a segment is whole. Its mp4 muxer sends an mfra when it ends by itself, which a
// cut connection lacks. Behind a fifo it may resume within a GOP, whatever
// -restart_with_keyframe says, if audio is in the same body.
type streams struct {
	pub       *packager.Publication
	seq       *sequencer
	byKey     map[string]*stream
	manifests manifests
	cuts      grid.Cuts // where endless bodies are cut
}

// getOrCreate returns the stream with a key. nil: there is none, and too many others to create it.
func (ss *streams) getOrCreate(key, playlistPath, initPath string) *stream {
	if s := ss.byKey[key]; s != nil {
		return s
	}
	if len(ss.byKey) >= uploads.MaxRenditions {
		return nil
	}
	s := &stream{key: key, playlistPath: playlistPath, initPath: initPath, store: ss.pub.Store, r: ss.seq.at(key)}
	if s.r != nil { // the rendition was restored when the origin was restarted
		s.r.stream = s
	}
	ss.byKey[key] = s
	return s
}

// forPath returns the stream that an upload to path belongs to, as far as the path alone tells, and the
// number of that upload in the stream.
func (ss *streams) forPath(path string) (s *stream, number uint64) {
	if name, ok := paths.StreamPlaylist(path); ok {
		s = ss.getOrCreate(path, name, path+"/init")
		if s != nil {
			s.requests++
			return s, s.requests
		}
		return nil, 0
	}
	if x := ss.manifests.find(path); x.Representation != nil && !x.Init {
		return ss.byKey[x.Representation.Key()], x.Number
	}
	return nil, 0
}

// forInlineInit returns the stream for a body that brings its own init segment. At any path, such a body
// is a stream, unless playlists are pushed for the channel.
func (ss *streams) forInlineInit(path string) *stream {
	if ss.seq.listed() || ss.seq.feeds[path] != nil {
		return nil
	}
	if x := ss.manifests.find(path); x.Representation != nil {
		return ss.forRepresentation(x.Representation)
	}
	return ss.getOrCreate(path, paths.TrimExt(path)+".m3u8", path+"/init")
}

// forRepresentation returns the stream of an MPD's representation, and creates it if there is none.
func (ss *streams) forRepresentation(rep *mpdingest.Representation) *stream {
	key := rep.Key()
	s := ss.getOrCreate(key, rep.Playlist(), cmp.Or(rep.InitPath(), key+"/init"))
	if s != nil {
		s.describe(rep)
	}
	return s
}

// adopt gives a complete file that an MPD names, and no playlist, to the stream of its representation. The
// first such file creates the stream, which takes the uploads of the same representation that are still
// being received, too. adopt reports whether the stream took u.
func (ss *streams) adopt(u *pushed.Upload, now time.Time) bool {
	if len(ss.manifests) == 0 || u.Format != pushed.FMP4 || u.Feed != 0 || len(u.Chunks) == 0 || ss.seq.listed() {
		return false
	}
	x := ss.manifests.find(u.Path)
	if x.Representation == nil || x.Init {
		return false
	}
	s := ss.forRepresentation(x.Representation)
	if s == nil {
		return false
	}
	ss.pub.Store.Remove(u)
	if u.Digest == s.adopted { // a second source began it before the stream existed
		ss.pub.Store.Release(u)
		return true
	}
	s.adopted = u.Digest
	path := u.Path
	u.Path = s.storePath(x.Number)
	s.waiting = append(s.waiting, u)
	init := s.init()
	for i := range u.Chunks {
		if init != nil {
			s.remember(&u.Chunks[i], u.Chunks[i].Fragment.Span(init.Probe.Init))
		}
	}
	for _, a := range ss.seq.arrivals { // and those still being received
		if y := ss.manifests.find(a.path); a.feed == nil && !a.playlistOnly && !a.bodyEnded && y.Representation == x.Representation && !y.Init && a.path != path {
			a.join(s, y.Number)
		}
	}
	ss.publishWaiting(s, now)
	return true
}

// startPublishing adds the rendition of a stream if there is none, and learns the channel's target
// duration from that of the stream's first segment if it is not known. false: there are too many renditions.
func (ss *streams) startPublishing(s *stream, first time.Duration) bool {
	if ss.pub.Rule().Target == 0 {
		if s.rep != nil {
			first = max(first, s.rep.SegmentDuration)
		}
		if s.endless { // its first segment may have been cut short
			first = max(first, packager.DefaultTarget*time.Second)
		}
		ss.seq.start(max(1, min(sequence.MaxTarget, int((first-roundOff+time.Second-1)/time.Second))), time.Now())
	}
	if s.r == nil {
		if len(ss.pub.Renditions()) >= uploads.MaxRenditions {
			return false
		}
		s.r = ss.seq.add(s.key, s.playlistPath)
		s.r.stream = s
		s.describe(s.rep)
	}
	return true
}

// publishWaiting publishes the complete segments of a stream that wait, once their init segment is there.
// If that is overdue, or the channel publishes nothing any more, it discards them.
func (ss *streams) publishWaiting(s *stream, now time.Time) {
	for len(s.waiting) > 0 {
		u := s.waiting[0]
		init := s.init()
		if !ss.seq.publishing() || init == nil && !s.initMissingSince.IsZero() && now.Sub(s.initMissingSince) > ss.initGrace() {
			ss.discardFirst(s)
			continue
		}
		if init == nil {
			if s.initMissingSince.IsZero() {
				s.initMissingSince = now
			}
			return
		}
		s.initMissingSince = time.Time{}
		u.Complete(init.Probe.Init)
		dur := (u.End - u.Start).Truncate(time.Microsecond)
		if !u.Timed || dur <= 0 || dur > sequence.MaxDuration {
			ss.pub.Env.Faults.Of("untimed", ss.pub.Name).Warn(ss.pub.Log, "segment is not published: its fragments have no usable timestamps", "rendition", paths.Rendition(s.playlistPath))
			ss.discardFirst(s)
			continue
		}
		if !ss.startPublishing(s, dur) {
			ss.discardFirst(s)
			continue
		}
		s.waiting = s.waiting[1:]
		st := sequence.Step{Upload: u, Exact: true, Entry: sequence.Entry{Path: u.Path, InitPath: s.initPath, Duration: dur, Listed: now, Init: init}}
		ss.seq.advance(s.r, []sequence.Step{st}, now)
		ss.pub.Store.Release(u)
	}
	if s.r != nil {
		ss.seq.advance(s.r, nil, now)
	}
}

// discardFirst discards the first segment that waits.
func (ss *streams) discardFirst(s *stream) {
	ss.pub.Env.Metrics.Uploads.WithLabelValues(string(resultUnused)).Inc()
	ss.pub.Store.Release(s.waiting[0])
	s.waiting = s.waiting[1:]
}

// initGrace is how long media wait for their init segment.
func (ss *streams) initGrace() time.Duration {
	return 2 * ss.pub.TargetDuration()
}

// end ends the rendition of a stream whose encoder marked its end, unless segments still wait.
func (ss *streams) end(s *stream, now time.Time) {
	if s.r == nil || len(s.waiting) > 0 {
		return
	}
	s.endSignalled = false
	s.r.Reorder.Ended = true
	ss.seq.advance(s.r, nil, now)
}

// tick publishes or discards segments that wait, and ends streams whose encoder marked their end.
func (ss *streams) tick(now time.Time) {
	for _, s := range ss.byKey {
		if len(s.waiting) > 0 {
			ss.publishWaiting(s, now)
		}
		if s.endSignalled && s.leader == nil {
			ss.end(s, now)
		}
	}
}

// waiting reports whether a stream has segments that tick will publish or discard.
func (ss *streams) waiting() bool {
	for _, s := range ss.byKey {
		if len(s.waiting) > 0 {
			return true
		}
	}
	return false
}

// missing returns the names of renditions that MPDs announce and that have no media yet.
func (ss *streams) missing() (names []string) {
	if ss.seq.listed() {
		return nil
	}
	for _, path := range slices.Sorted(maps.Keys(ss.manifests)) {
		m := ss.manifests[path]
		for i := range m.Representations {
			if s := ss.byKey[m.Representations[i].Key()]; s == nil || s.r == nil {
				names = append(names, paths.Rendition(m.Representations[i].Playlist()))
			}
		}
	}
	return names
}

// renditionListedIn returns the rendition of the stream whose files a playlist lists; nil: there is none. The
// playlist then belongs to that rendition, and adds no second one.
func (ss *streams) renditionListedIn(p *sequence.Playlist) *Input {
	for i := range p.Entries {
		if x := ss.manifests.find(p.Entries[i].Path); x.Representation != nil {
			if s := ss.byKey[x.Representation.Key()]; s != nil && s.r != nil {
				return s.r
			}
		}
		if s := ss.byKey[p.Entries[i].Path]; s != nil && s.r != nil {
			return s.r
		}
	}
	return nil
}

// close releases all uploads that streams hold.
func (ss *streams) close() {
	for _, s := range ss.byKey {
		for len(s.waiting) > 0 {
			ss.discardFirst(s)
		}
		for _, p := range s.backups {
			ss.pub.Store.Release(p.up)
		}
		s.backups, s.leader = nil, nil
	}
}

const maxManifests = 8 // MPDs that are kept for one channel

// manifests are the MPDs of a channel, by path.
type manifests map[string]*mpdingest.Manifest

// find returns what the MPDs say of a pushed file.
func (all manifests) find(path string) mpdingest.File {
	for _, m := range all {
		if x := m.Find(path); x.Representation != nil {
			return x
		}
	}
	return mpdingest.File{}
}

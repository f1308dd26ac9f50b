package origin

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"weir/internal/cmaf"
	"weir/origin/internal/dash"
	"weir/origin/internal/grid"
	"weir/origin/internal/paths"
	"weir/origin/internal/pushed"
	"weir/origin/internal/sequence"
	"weir/origin/internal/uploads"
)

// streams are the streams of a channel, and the MPDs that describe them. They are published by the
// channel's publication, and guarded by its lock.
//
// FFmpeg 5.1.9's dash muxer opens a PUT for each segment and track at the cut, the first of them before
// the MPD and the init segments are there. It sends the MPD again with each segment; without -b:v that
// has no bandwidth until a segment is whole. Its mp4 muxer sends an mfra when it ends by itself, which a
// cut connection lacks. Behind a fifo it may resume within a group of pictures, whatever
// -restart_with_keyframe says, if sound is in the same body.
type streams struct {
	pub       *publication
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
	s := &stream{key: key, playlistPath: playlistPath, initPath: initPath, store: ss.pub.store, r: ss.pub.byPath[key]}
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
		if s = ss.getOrCreate(path, name, path+"/init"); s != nil {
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
	if ss.pub.listed() || ss.pub.feeds[path] != nil {
		return nil
	}
	if x := ss.manifests.find(path); x.Representation != nil {
		return ss.forRepresentation(x.Representation)
	}
	return ss.getOrCreate(path, paths.TrimExt(path)+".m3u8", path+"/init")
}

// forRepresentation returns the stream of an MPD's representation, and creates it if there is none.
func (ss *streams) forRepresentation(rep *dash.Representation) *stream {
	key := rep.Key()
	s := ss.getOrCreate(key, rep.Playlist(), cmp.Or(rep.InitPath(), key+"/init"))
	if s != nil {
		s.rep = rep
	}
	return s
}

// adopt gives a complete file that an MPD names, and no playlist, to the stream of its representation. The
// first such file creates the stream, which takes the uploads of the same representation that are still
// being received, too. adopt reports whether the stream took u.
func (ss *streams) adopt(u *pushed.Upload, now time.Time) bool {
	if len(ss.manifests) == 0 || u.Format != pushed.FMP4 || u.Feed != 0 || len(u.Chunks) == 0 || ss.pub.listed() {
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
	ss.pub.store.Remove(u)
	path := u.Path
	u.Path = s.storePath(x.Number)
	s.waiting = append(s.waiting, u)
	init := s.init()
	for i := range u.Chunks {
		if init != nil {
			s.remember(&u.Chunks[i], u.Chunks[i].Fragment.Span(init.Probe.Init))
		}
	}
	for _, a := range ss.pub.arrivals { // and those still being received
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
	if ss.pub.rule == nil {
		if s.rep != nil {
			first = max(first, s.rep.SegmentDuration)
		}
		if s.endless { // its first segment may have been cut short
			first = max(first, defaultTarget*time.Second)
		}
		ss.pub.learn(&sequence.Playlist{TargetDuration: max(1, min(sequence.MaxTarget, int((first-roundOff+time.Second-1)/time.Second)))})
	}
	if s.r == nil {
		if len(ss.pub.renditions) >= uploads.MaxRenditions {
			return false
		}
		s.r = ss.pub.addRenditionAs(s.key, s.playlistPath)
		s.r.stream = s
	}
	return true
}

// publishWaiting publishes the complete segments of a stream that wait, once their init segment is there.
// If that is overdue, or the channel publishes nothing any more, it discards them.
func (ss *streams) publishWaiting(s *stream, now time.Time) {
	for len(s.waiting) > 0 {
		u := s.waiting[0]
		init := s.init()
		if !ss.pub.publishing() || init == nil && !s.initMissingSince.IsZero() && now.Sub(s.initMissingSince) > ss.initGrace() {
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
			ss.pub.env.faults.Of("untimed", ss.pub.name).Warn(ss.pub.log, "segment is not published: its fragments have no usable timestamps", "rendition", paths.Rendition(s.playlistPath))
			ss.discardFirst(s)
			continue
		}
		if !ss.startPublishing(s, dur) {
			ss.discardFirst(s)
			continue
		}
		s.waiting = s.waiting[1:]
		st := sequence.Step{Upload: u, Exact: true, Entry: sequence.Entry{Path: u.Path, InitPath: s.initPath, Duration: dur, Listed: now, Init: init}}
		ss.pub.advance(s.r, []sequence.Step{st}, now)
		ss.pub.store.Release(u)
	}
	if s.r != nil {
		ss.pub.advance(s.r, nil, now)
	}
}

// trimFirstSound returns the piece that a is about to end. Sound in an endless body waits for the first cut of the
// pictures, which may have begun much later. Its beginning is then left out, or it would raise the target duration.
func (ss *streams) trimFirstSound(a *arrival) *piece {
	p, init := a.piece, a.inline.init
	if a.stream.r != nil || ss.pub.rule == nil || p.ended || init == nil || cmaf.HasVideo(init.Tracks) {
		return p
	}
	n := 0
	for lasts := p.totalDuration(init); n < len(p.chunks)-1 && sequence.Seconds(lasts) > ss.pub.rule.target; n++ {
		lasts -= p.chunks[n].Fragment.Span(init).Dur
	}
	if n == 0 {
		return p
	}
	return a.dropChunks(ss.pub.env.slab, n)
}

// receivesVideo reports whether an endless body with video is being received.
func (ss *streams) receivesVideo() bool {
	for _, a := range ss.pub.arrivals {
		if a.inline.init != nil && cmaf.HasVideo(a.inline.init.Tracks) {
			return true
		}
	}
	return false
}

// findsKeyFrame reports whether a chunk has the first key frame of an endless body that began within a group of
// pictures, before its source has any media. The chunks before it are dropped: no splice can begin with them, and the
// sound would be cut at other points than at the other origin.
func (ss *streams) findsKeyFrame(a *arrival, next cmaf.Span) bool {
	p, init := a.piece, a.inline.init
	return ss.pub.hidden && ss.pub.rule == nil && init != nil && next.Independent && len(p.chunks) > 0 && !p.chunks[0].Fragment.Span(init).Independent
}

// discardFirst discards the first segment that waits.
func (ss *streams) discardFirst(s *stream) {
	ss.pub.env.metrics.Uploads.WithLabelValues(string(resultUnused)).Inc()
	ss.pub.store.Release(s.waiting[0])
	s.waiting = s.waiting[1:]
}

// initGrace is how long media wait for their init segment.
func (ss *streams) initGrace() time.Duration {
	return 2 * time.Duration(ss.pub.targetSeconds()) * time.Second
}

// end ends the rendition of a stream whose encoder marked its end, unless segments still wait.
func (ss *streams) end(s *stream, now time.Time) {
	if s.r == nil || len(s.waiting) > 0 {
		return
	}
	s.endSignalled = false
	s.r.in.Ended = true
	ss.pub.advance(s.r, nil, now)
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
	if ss.pub.listed() {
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
func (ss *streams) renditionListedIn(p *sequence.Playlist) *rendition {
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
			ss.pub.store.Release(p.up)
		}
		s.backups, s.leader = nil, nil
	}
}

// A stream is a rendition that no playlist lists: a publishing point of interface 1 of DASH-IF Live
// Media Ingest, one endless body, or the files that an MPD names. Its segments end where its uploads
// end, or are cut. The channel's lock guards it.
//
// Several sources may push it. One leads, and its chunks are published. The others send the same
// chunks, which are stored only while the leading source has not sent them.
type stream struct {
	key          string // the path it is pushed at, or that of its representation, see [dash.Representation.Key]
	playlistPath string // of the playlist that an encoder would push for it: names the rendition
	initPath     string
	store        *uploads.Store       // of the channel
	r            *rendition           // nil: nothing is published yet
	rep          *dash.Representation // nil: no MPD describes the stream
	endless      bool                 // its bodies bring their own init segments, and are cut into segments

	leader           *arrival         // the leading source; nil: the next one to send a chunk will lead
	leaderGen        uint64           // the generation of the newest request that has led
	requests         uint64           // uploads so far, which are numbered by it
	waiting          []*pushed.Upload // complete segments that are not published yet
	backups          []*piece         // of other sources, whose bodies have ended
	initMissingSince time.Time        // since when segments wait for it; zero: none do
	endSignalled     bool             // the encoder marked its end

	recent           []chunkID     // the newest chunks, a ring
	oldest           int           // index in recent that the next chunk overwrites once recent is full
	end              time.Duration // media time at which the newest chunk ends
	endKnown         bool          // end is known
	gapStart, gapEnd time.Duration // from the first to the last media time that was left out lately; both 0: none was
	skipped          time.Duration // duration of the duplicates since the last new chunk
	skippedSince     time.Time     // when the first of them came
}

// storePath is the path of upload n in the channel's store. No encoder can push there.
func (s *stream) storePath(n uint64) string { return s.key + "/" + strconv.FormatUint(n, 10) }

// init returns the stream's init segment; nil: there is none yet.
func (s *stream) init() *pushed.Upload {
	if u := s.store.Complete(s.initPath); u != nil && u.Format == pushed.InitSegment && u.Probe.Init != nil {
		return u
	}
	return nil
}

// useInit stores an init segment that came in a body, unless it is the one that the stream has.
func (s *stream) useInit(pub *publication, raw []byte, init *cmaf.Init, now time.Time) (changed bool) {
	sum := pushed.NewDigest(pub.env.seed, raw)
	if u := s.init(); u != nil && u.Digest == sum {
		return false
	}
	buf := pub.env.slab.NewBuffer(raw)
	pub.store.Generation++
	u := &pushed.Upload{Path: s.initPath, Generation: pub.store.Generation, Buffer: buf, Cost: buf.Cost(), Digest: sum, Begun: now, Done: now, Holders: 1,
		Probe: pushed.Probe{Format: pushed.InitSegment, Init: init, Tracks: init.Tracks}}
	pub.store.Charge(u.Cost)
	if old, _ := pub.store.Put(u); old != nil {
		pub.store.ReleaseReplaced(old, pub.renditions.needs)
	}
	return true
}

// remember notes a chunk of the stream, to recognise it when it is sent again.
func (s *stream) remember(x *pushed.Chunk, t cmaf.Span) {
	if x.Fragment.Brands().Has(cmaf.LastSegment) {
		s.endSignalled = true
	}
	if !t.Timed {
		return
	}
	m := chunkID{t.Start, t.Dur, x.Sum}
	s.noteGap(t)
	s.end, s.endKnown, s.skipped = t.Start+t.Dur, true, 0
	if len(s.recent) < maxMarks {
		s.recent = append(s.recent, m)
		return
	}
	s.recent[s.oldest] = m
	s.oldest = (s.oldest + 1) % maxMarks
}

// hasActiveLeader reports whether the leading source has sent something within leaderTimeout.
func (s *stream) hasActiveLeader(now time.Time) bool {
	return s.leader != nil && now.Sub(time.Unix(0, s.leader.piece.lastReceived.Load())) < leaderTimeout
}

// beginsNextSegment reports whether a chunk begins the segment after that of the leading request. That
// request has nothing more to send then, though its end may not have been read yet.
func (s *stream) beginsNextSegment(a *arrival, x cmaf.Span) bool {
	return !a.hasLed && len(a.piece.chunks) == 0 && x.Timed && x.Independent && s.endKnown && (x.Start-s.end).Abs() <= x.Dur/4 &&
		a.gen > s.leader.gen && s.leader.inline.init == nil
}

// isDuplicate reports whether the stream has a chunk already: the receiver "ignores fragments it
// already has" (DASH-IF Ingest 1.2, interface 1). Such a chunk has the time of an earlier one and either
// its bytes too, or is no older than another source may lag behind. An encoder that is restarted may
// make the very same chunks again, but not all at once: what goes on like that for a target duration is
// new media, unless another source leads.
func (s *stream) isDuplicate(x cmaf.Span, sum uint64, otherLeads bool, pub *publication, now time.Time) bool {
	if !x.Timed || !s.endsAfter(x) {
		return false
	}
	if otherLeads {
		return true
	}
	target := time.Duration(pub.targetSeconds()) * time.Second
	near := s.end-x.Start <= 2*target
	if !slices.ContainsFunc(s.recent, func(m chunkID) bool {
		return m.start == x.Start && m.dur == x.Dur && (near || m.sum == sum)
	}) {
		return false
	}
	if s.skipped == 0 {
		s.skippedSince = now
	}
	s.skipped += x.Dur
	if s.skipped > target && now.Sub(s.skippedSince) >= s.skipped/2 {
		s.recent, s.oldest, s.skipped, s.endKnown = nil, 0, 0, false
		return false
	}
	return true
}

// noteGap updates the range of missing media times for a chunk that the stream takes.
func (s *stream) noteGap(x cmaf.Span) {
	if !s.endKnown || s.endsAfter(x) || s.end-s.gapEnd > maxGapAge { // the encoder has restarted, or that media is lost
		s.gapStart, s.gapEnd = 0, 0
	}
	if s.endKnown && x.Start-s.end > pushed.Continuity {
		s.gapStart, s.gapEnd = cmp.Or(s.gapStart, s.end), x.Start
	}
}

// maxGapAge is for how much media time a stream remembers a gap.
const maxGapAge = time.Minute

// isOvertaken reports whether the stream has published later media than a chunk, whose upload the network has held up.
// A new request after a target duration without media comes from an encoder that has restarted.
func (s *stream) isOvertaken(a *arrival, x cmaf.Span, now time.Time) bool {
	inGap := x.Timed && s.gapStart < x.Start+x.Dur/2 && x.Start+x.Dur/2 < s.gapEnd
	older := x.Timed && a.gen < s.leaderGen && s.endsAfter(x) // also where too little is missing for a gap
	return s.rep != nil && s.r != nil && (older || inGap && now.Sub(s.r.last) < s.r.targetDuration())
}

// endsAfter reports whether the stream has reached the end of a chunk's media times.
func (s *stream) endsAfter(x cmaf.Span) bool { return s.endKnown && x.Start+x.Dur <= s.end+x.Dur/4 }

// alreadyHas reports whether the stream has got the media of a's chunk x by now. A chunk without
// timestamps counts as such.
func (s *stream) alreadyHas(a *arrival, x *pushed.Chunk) bool {
	t := x.Fragment.Span(a.initSegment())
	return !t.Timed || s.endsAfter(t)
}

// endPiece closes a piece that no feed takes, and queues it for publishing as a complete segment.
func (s *stream) endPiece(p *piece, now time.Time) {
	p.close(s.store)
	u := p.up
	if len(p.chunks) == 0 {
		s.store.Release(u)
		return
	}
	u.Done = now
	u.Probe = pushed.Probe{Format: pushed.FMP4, Outline: p.outline()}
	u.Chunks = p.chunks
	s.waiting = append(s.waiting, u)
}

const maxManifests = 8 // MPDs that are kept for one channel

// manifests are the MPDs of a channel, by path.
type manifests map[string]*dash.Manifest

// find returns what the MPDs say of a pushed file.
func (all manifests) find(path string) dash.File {
	for _, m := range all {
		if x := m.Find(path); x.Representation != nil {
			return x
		}
	}
	return dash.File{}
}

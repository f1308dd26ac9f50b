package origin

import (
	"bytes"
	"cmp"
	"net/http"
	"path"
	"reflect"
	"slices"
	"strconv"
	"time"

	"weir/internal/web"
	"weir/origin/internal/dash"
	"weir/origin/internal/daterange"
	"weir/origin/internal/grid"
	"weir/origin/internal/live"
	"weir/origin/internal/multivariant"
	"weir/origin/internal/pair"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
	"weir/origin/internal/uploads"
	"weir/playlist"
)

// applyPlaylist applies a pushed playlist, which was parsed as x, to the channel.
func (c *channel) applyPlaylist(path string, text []byte, x parsedPlaylist, now time.Time) error {
	if x.multivariant != nil {
		c.applyMultivariant(path, text, x.multivariant, now)
		return nil
	}
	return c.applyMediaPlaylist(path, text, x.media, now)
}

func (c *channel) applyMultivariant(path string, text []byte, x *multivariant.Announced, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.pub.takes() {
		return
	}
	if len(x.Paths) > 0 && !reflect.DeepEqual(x, c.pub.expected) { // FFmpeg can push it with each segment
		c.pub.expected = x
		c.pub.recordChannel()
	}
	c.texts.Put(path, text)
	c.pub.lastPush = now
	c.settle(now)
}

func (c *channel) applyMediaPlaylist(path string, text []byte, p *sequence.Playlist, now time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.pub.takes() {
		return nil
	}
	c.pub.askedPart, c.pub.fault = p.PartTarget, p.Fault
	if c.pub.rule == nil {
		c.pub.learn(p)
	}
	r := c.pub.byPath[path]
	if r == nil {
		if r = c.streams.renditionListedIn(p); r != nil {
			c.pub.byPath[path] = r
		}
	}
	if r != nil && r.stream != nil {
		c.pub.lastPush = now
		c.texts.Put(path, text)
		r.in.Ended = r.in.Ended || p.EndList
		c.pub.advance(r, nil, now)
		c.pub.applyRanges(r, p, now)
		c.settle(now)
		return nil
	}
	if r == nil {
		if len(c.pub.renditions) >= uploads.MaxRenditions {
			return response.Errorf(http.StatusServiceUnavailable, reasonChannels, "channel %s: %s: more than %d renditions", c.name, path, uploads.MaxRenditions)
		}
		r = c.pub.addRendition(path)
	}
	c.pub.lastPush, r.lastPush, r.final = now, now, p.Final
	r.bw.Planned, r.managed = p.BitRate, p.PartTarget > 0
	c.missingInits.Note(path, p, c.pub.store, now)
	if r.in.NothingUploaded(p) {
		c.findAlias(path, p)
	}
	steps, stale := r.in.AddPlaylist(p, c.pub.store)
	if !stale {
		c.texts.Put(path, text)
	}
	c.pub.advance(r, steps, now)
	c.pub.applyRanges(r, p, now)
	c.settle(now)
	return nil
}

// resolvePath returns the path under which the channel stores an upload to p.
func (c *channel) resolvePath(p string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.aliases.Resolve(p)
}

// findAlias looks for the segments of a playlist in other folders, if none is where the playlist
// lists them. A single match may be a segment of another rendition that has the same name. Two in
// one folder are proof, if no playlist is pushed to that folder or announced for it. When several
// renditions begin together, their segments may be there before their playlists: callers give the
// playlists a moment to come.
func (c *channel) findAlias(list string, p *sequence.Playlist) {
	if len(p.Entries) < 2 || len(c.aliases) >= uploads.MaxRenditions {
		return
	}
	from, found := "", 0
	for _, e := range p.Entries[max(0, len(p.Entries)-8):] {
		if c.pub.store.Complete(e.Path) != nil || c.pub.store.Arriving(e.Path) {
			return
		}
		for at := range c.pub.store.ByPath {
			dir := path.Dir(at)
			if path.Base(at) != path.Base(e.Path) || c.pub.hasPlaylistIn(dir) {
				continue
			}
			if found++; found > 1 && dir != from {
				return
			}
			from = dir
		}
	}
	if found < 2 {
		return
	}
	if c.aliases == nil {
		c.aliases = uploads.Aliases{}
	}
	c.aliases[from] = path.Dir(p.Last().Path)
	for at, u := range c.pub.store.ByPath {
		if to := c.aliases.Resolve(at); to != at && c.pub.store.ByPath[to] == nil {
			delete(c.pub.store.ByPath, at)
			u.Path, c.pub.store.ByPath[to] = to, u
		}
	}
	c.log.Info("segments are not in the folder that their playlist lists, and are taken from another one", "file", list, "dir", from, "listed", p.Last().Path)
}

// hasPlaylistIn reports whether a playlist was pushed to a folder, or is announced there.
func (pub *publication) hasPlaylistIn(dir string) bool {
	for p := range pub.byPath {
		if path.Dir(p) == dir {
			return true
		}
	}
	return pub.expected != nil && slices.ContainsFunc(pub.expected.Paths, func(p string) bool { return path.Dir(p) == dir })
}

// endMargin is how long after an event's end its last segments may have been published.
const endMargin = 10 * time.Second

// applyEnd ends an event for viewers, as a final playlist of each rendition would. An encoder asks for that where it
// has published nothing itself, and so does not know the renditions. Those that went on after the event are another
// encoder's, and stay live.
func (c *channel) applyEnd(end, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.pub.takes() {
		return
	}
	for _, r := range c.pub.renditions {
		if r.ended || r.gone || r.stream != nil || r.last.After(end.Add(endMargin)) {
			continue
		}
		c.log.Info("rendition ends because its event is over (channels.*.end)", "rendition", r.name)
		r.final, r.in.Ended = true, true
		c.pub.advance(r, nil, now)
	}
	c.settle(now)
}

// parsedPlaylist is a pushed playlist: one of the two, or neither where it lists nothing yet.
type parsedPlaylist struct {
	multivariant *multivariant.Announced
	media        *sequence.Playlist
}

// parsePushed parses a playlist that was pushed to path. One that lists nothing yet is no error.
func parsePushed(channel, path string, text []byte, now time.Time) (x parsedPlaylist, err error) {
	kind, err := kindOf(channel, path, text)
	if err != nil {
		return x, err
	}
	switch kind {
	case playlist.KindMultivariant:
		x.multivariant, err = multivariant.Parse(channel, path, text)
	case playlist.KindMedia:
		x.media, err = sequence.Parse(channel, path, text, now)
	}
	return x, err
}

// kindOf returns the kind of a pushed playlist; "" and no error for one that lists nothing yet.
func kindOf(channel, path string, text []byte) (string, error) {
	if kind := playlist.Kind(text); kind != "" {
		return kind, nil
	}
	if bytes.HasPrefix(text, []byte("#EXTM3U")) {
		for line := range bytes.Lines(text) {
			line = bytes.TrimSpace(line)
			if len(line) > 0 && !bytes.HasPrefix(line, []byte("#EXTM3U")) && !bytes.HasPrefix(line, []byte("#EXT-X-VERSION")) {
				return "", notPlaylist(channel, path)
			}
		}
		return "", nil
	}
	return "", notPlaylist(channel, path)
}

func notPlaylist(channel, path string) *web.Error {
	return response.Errorf(http.StatusBadRequest, response.BadPlaylist, "channel %s: %s: this is no playlist", channel, path)
}

// AdMarkers selects the tags by which playlists signal the ad breaks that an encoder marks.
type AdMarkers uint8

// The encoder's own tags stay before the same segment. One that is published by parts has them only
// from weir's own encoder: it is already listed when the encoder's playlist comes.
const (
	AdDateRanges AdMarkers = iota // as EXT-X-DATERANGE
	AdOriginal                    // as the encoder's own tags
	AdBoth
)

// DateRanges returns the date ranges of a channel in the order they came; [ErrNoChannel]
// where there is none.
func (o *Origin) DateRanges(name string) ([]playlist.DateRange, error) {
	c := o.channel(name)
	if c == nil {
		return nil, noChannel(name)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return daterange.Plain(c.pub.ranges.List()), nil
}

// AddDateRange lists a date range in all playlists of a channel from now on, also one that begins
// in the future. If there is one of the same ID, it gets the attributes that it lacks, and
// START-DATE may be left out; created reports that there was none. all is the whole date range of
// that ID. Times are truncated to milliseconds.
//
// Errors are [ErrRangeAltered], [ErrRangeSpent], [ErrRangeOver] and [ErrRangesFull], those of
// [playlist.DateRange.Check], [ErrNoChannel], [ErrEnded] and [ErrRemoved].
func (o *Origin) AddDateRange(name string, d playlist.DateRange) (all playlist.DateRange, created bool, err error) {
	res, err := o.command(pair.Command{Verb: pair.AddRange, Channel: name, Range: &d})
	return res.Range, res.Created, err
}

// addRange is [Origin.AddDateRange].
func (c *channel) addRange(d playlist.DateRange) (all playlist.DateRange, created bool, err error) {
	if c.pub.closed || c.pub.State() != StateLive {
		return all, false, cmp.Or(refusalIn(c.pub.State(), c.name), noChannel(c.name))
	}
	c.pub.expireRanges()
	all, created, changed, err := c.pub.ranges.Add(d, c.pub.renditions.listedSince(), time.Now())
	if changed {
		c.pub.publishRanges()
	}
	return all, created, err
}

// applyRanges adds the date ranges of a playlist that r's encoder pushed.
func (pub *publication) applyRanges(r *rendition, p *sequence.Playlist, now time.Time) {
	if len(pub.ranges.List()) == 0 && len(p.DateRanges) == 0 || !r.skewed {
		return // without a published segment the encoder's dates cannot be converted to ours
	}
	pub.pushRanges(p.DateRanges, r.skew, now)
}

// pushRanges adds an encoder's date ranges, whose dates are off from the channel's by shift.
func (pub *publication) pushRanges(list []playlist.DateRange, shift time.Duration, now time.Time) {
	pub.expireRanges()
	changed, ignored := pub.ranges.Push(list, shift, 2*time.Duration(pub.rule.target)*time.Second, pub.renditions.listedSince(), now)
	pub.logIgnoredRanges(ignored)
	if changed {
		pub.publishRanges()
	} else {
		pub.setRanges()
	}
}

// logIgnoredRanges counts and logs date ranges of an encoder that are not listed.
func (pub *publication) logIgnoredRanges(list []error) {
	for _, err := range list {
		reason := web.ReasonOf(err)
		pub.env.metrics.RangesIgnored.WithLabelValues(pub.name, reason).Inc()
		pub.env.faults.Of("date range "+reason, pub.name).Warn(pub.log, "date range from the encoder is ignored", "reason", reason, "error", err)
	}
}

// publishRanges publishes the date ranges at once, in a new version of each playlist.
func (pub *publication) publishRanges() {
	pub.setRanges()
	pub.recordRanges()
	for _, r := range pub.renditions {
		if len(r.log) > r.from && !r.gone {
			r.publishVersion()
		}
	}
}

// setRanges gives the date ranges to the renditions, which list them with the next change of
// their playlists.
func (pub *publication) setRanges() {
	list := pub.ranges.List()
	pub.rangesRevision++
	pub.env.metrics.Ranges.WithLabelValues(pub.name).Set(float64(len(list)))
	for _, r := range pub.renditions {
		r.ranges = list
	}
}

// expireRanges removes the date ranges that no rendition lists any more. Their IDs cannot be used
// again.
func (pub *publication) expireRanges() {
	if pub.ranges.Expire(pub.renditions.listedSince()) {
		pub.setRanges() // each playlist has left them out since its window moved on
		pub.recordRanges()
	}
}

// recordSkew records the offset from the dates of r's encoder to ours. clock is the encoder's date of
// the segment published last. If the encoder dates no segment, its date ranges are taken to use the
// time of day.
func (r *rendition) recordSkew(clock time.Time) {
	r.skewed = true
	if !clock.IsZero() {
		r.skew = r.log[len(r.log)-1].Date.Sub(clock)
	}
}

// viewerTags returns the tags of a segment that viewers receive unchanged, with its ad markers where
// the channel is configured so.
func (pub *publication) viewerTags(s *sequence.Step) *playlist.SegmentTags {
	if pub.config.AdMarkers == AdDateRanges || len(s.Marks) == 0 {
		return s.Tags
	}
	var x playlist.SegmentTags
	if s.Tags != nil {
		x = *s.Tags
	}
	x.Marks = s.Marks
	return &x
}

// queueMarks queues the ad markers of a segment that r has published or skipped, for tellBreaks. Segments
// without markers count too: they end a break whose end the encoder does not mark.
func (pub *publication) queueMarks(r *rendition, s *sequence.Step) {
	if len(s.Marks) == 0 && len(pub.ranges.List()) == 0 || pub.config.AdMarkers == AdOriginal {
		return
	}
	if pub.askedPart > 0 && !r.hasPictures() && pub.renditions.lead().hasPictures() {
		return // weir's encoder marks all renditions alike, and the splice is a frame of the video
	}
	at := r.date
	if s.Upload == nil {
		at = at.Add(-s.Duration)
	}
	for i := len(r.log) - 1; i >= 0 && s.Upload != nil; i-- {
		if u := r.log[i].Upload; u != nil && u.Generation == s.Upload.Generation && u.Path == s.Upload.Path { // the upload itself, or the copy that was published
			at = r.log[i].Date
			break
		}
	}
	r.marks = append(r.marks, daterange.Marked{At: at, Marks: s.Marks})
}

// applyMarks updates the channel's ad breaks from the markers that mark has queued.
func (pub *publication) applyMarks(r *rendition, now time.Time) {
	if len(r.marks) == 0 {
		return
	}
	by := pub.breaks.By()
	changed, ignored := pub.breaks.Mark(daterange.Marking{
		Rendition: r.name, Speaks: by == "" || by == r.name || pub.renditions.named(by).gone, Target: r.targetDuration(), Listed: pub.renditions.listedSince(), Now: now,
	}, r.marks)
	r.marks = nil
	pub.logIgnoredRanges(ignored)
	if changed {
		pub.publishRanges()
	}
}

// applyMPD stores a pushed MPD, and reports whether the channel is published by it: it is not where
// HLS playlists are pushed.
func (c *channel) applyMPD(path string, m *dash.Manifest, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.pub.publishing() {
		return false
	}
	if c.streams.manifests[path] == nil && len(c.streams.manifests) >= maxManifests {
		return false
	}
	c.streams.manifests[path] = m
	if c.pub.listed() {
		c.pub.noteIgnoredMPD()
		return false
	}
	c.pub.lastPush = now
	for i := range m.Representations {
		if s := c.streams.byKey[m.Representations[i].Key()]; s != nil {
			s.rep = &m.Representations[i]
			s.endSignalled = s.endSignalled || m.Static
		}
	}
	for _, u := range slices.Clone(c.pub.store.InOrder) { // files that were pushed before the MPD
		if c.pub.store.ByPath[u.Path] == u {
			c.streams.adopt(u, now)
		}
	}
	c.streams.tick(now)
	c.settle(now)
	return true
}

// readEncoderFields adds to a pushed playlist what weir's encoder sends in its header. Other encoders send none of it.
func readEncoderFields(h web.Header, p *sequence.Playlist) {
	p.Final = p.EndList && h.Get(web.MediaEnd) == "?1"
	if fault := h.Get(web.MediaFault); slices.Contains([]string{"black", "frozen", "silent", "slate"}, fault) {
		p.Fault = fault
	}
	if d, err := time.ParseDuration(h.Get(web.MediaPartTarget)); err == nil && d <= live.MaxPartTarget {
		p.PartTarget = grid.WholeMilliseconds(d)
	}
	if n, err := strconv.ParseUint(h.Get(web.MediaBitRate), 10, 30); err == nil {
		p.BitRate = int64(n)
	}
}

// noteIgnoredMPD logs once that MPDs keep coming for a channel of HLS playlists that stands still. The first few say
// nothing: an encoder that pushes both begins with its MPD.
func (pub *publication) noteIgnoredMPD() {
	if !pub.silent {
		return
	}
	if pub.ignoredMPDs++; pub.ignoredMPDs == 5 {
		pub.log.Warn("DASH push is ignored, since the channel came by HLS, RTMP or SRT before: push under another name, or remove the channel first (weir channel remove)")
	}
}

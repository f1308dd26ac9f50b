package ingest

import (
	"bytes"
	"net/http"
	"path"
	"reflect"
	"slices"
	"strconv"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/multivariant"
	"weir/origin/internal/input/grid"
	"weir/origin/internal/input/mpdingest"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/input/uploads"
	"weir/origin/internal/response"
	"weir/playlist"
)

// parsedPlaylist is a pushed playlist: one of the two, or neither where it lists nothing yet.
type parsedPlaylist struct {
	multivariant *multivariant.Announced
	media        *sequence.Playlist
}

// parsePushed parses a playlist that was pushed to path. One that lists nothing yet is no error.
func parsePushed(channel, path string, text []byte, now time.Time) (x parsedPlaylist, err error) {
	switch playlist.Kind(text) {
	case playlist.KindMultivariant:
		x.multivariant, err = multivariant.Parse(channel, path, text)
	case playlist.KindMedia:
		x.media, err = sequence.Parse(channel, path, text, now)
	default:
		if !onlyHeader(text) {
			err = response.Errorf(http.StatusBadRequest, response.BadPlaylist, "channel %s: %s: this is no playlist", channel, path)
		}
	}
	return x, err
}

// onlyHeader reports whether text is a playlist that lists nothing yet.
func onlyHeader(text []byte) bool {
	for line := range bytes.Lines(text) {
		line = bytes.TrimSpace(line)
		if len(line) > 0 && !bytes.HasPrefix(line, []byte("#EXTM3U")) && !bytes.HasPrefix(line, []byte("#EXT-X-VERSION")) {
			return false
		}
	}
	return bytes.HasPrefix(text, []byte("#EXTM3U"))
}

// readEncoderFields adds to a pushed playlist what weir's encoder sends in its header. Other encoders send none of it.
func readEncoderFields(h web.Header, p *sequence.Playlist) {
	p.Final = p.EndList && h.Get(web.MediaEnd) == "?1"
	if fault := h.Get(web.MediaFault); slices.Contains([]string{"black", "frozen", "silent", "not live", "without video", "slate"}, fault) {
		p.Fault = fault
	}
	if d, err := time.ParseDuration(h.Get(web.MediaPartTarget)); err == nil && d <= live.MaxPartTarget {
		p.PartTarget = grid.WholeMilliseconds(d)
	}
	if n, err := strconv.ParseUint(h.Get(web.MediaBitRate), 10, 30); err == nil {
		p.BitRate = int64(n)
	}
}

// applyPlaylist applies a pushed playlist, which was parsed as x, to the channel.
func (c *Channel) applyPlaylist(path string, text []byte, x parsedPlaylist, now time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.seq.takes() {
		return nil
	}
	if m := x.multivariant; m != nil {
		if len(m.Paths) > 0 && !reflect.DeepEqual(m, c.Expected) { // FFmpeg can push it with each segment
			c.Expected = m
			c.Touch()
		}
		c.texts.Put(path, text)
	} else if err := c.applyMediaPlaylist(path, text, x.media, now); err != nil {
		return err
	}
	c.NotePush(now)
	c.Settle(now)
	return nil
}

func (c *Channel) applyMediaPlaylist(path string, text []byte, p *sequence.Playlist, now time.Time) error {
	c.seq.requestedPart, c.Fault = p.PartTarget, p.Fault
	c.seq.start(p.TargetDuration, now)
	c.listedUpTo = c.Pub.Store.Generation
	r := c.seq.at(path)
	if r == nil {
		r = c.streams.renditionListedIn(p)
		if r != nil {
			c.seq.byPath[path] = r
		}
	}
	if r != nil && r.stream != nil {
		c.texts.Put(path, text)
		r.Reorder.Ended = r.Reorder.Ended || p.EndList
		c.seq.advance(r, nil, now)
		c.seq.applyRanges(r, p, now)
		return nil
	}
	if r == nil {
		if len(c.Pub.Renditions()) >= uploads.MaxRenditions {
			return response.Errorf(http.StatusServiceUnavailable, ReasonChannels, "channel %s: %s: more than %d renditions", c.Pub.Name, path, uploads.MaxRenditions)
		}
		r = c.seq.add(path, path)
	}
	r.abandoned = false
	r.Final, r.Managed, r.BitRate = p.Final, p.PartTarget > 0, p.BitRate
	c.missingInits.Note(path, p, c.Pub.Store, now)
	if r.Reorder.NothingUploaded(p) {
		c.findAlias(path, p)
	}
	steps, stale := r.Reorder.AddPlaylist(p, c.Pub.Store)
	if !stale {
		c.texts.Put(path, text)
	}
	c.seq.advance(r, steps, now)
	c.seq.applyRanges(r, p, now)
	return nil
}

// findAlias looks for the segments of a playlist in other folders, if none is where the playlist
// lists them. A single match may be a segment of another rendition that has the same name. Two in
// one folder are proof, if no playlist is pushed to that folder or announced for it. When several
// renditions begin together, their segments may be there before their playlists: callers give the
// playlists a moment to come.
func (c *Channel) findAlias(list string, p *sequence.Playlist) {
	if len(p.Entries) < 2 || len(c.aliases) >= uploads.MaxRenditions {
		return
	}
	from, found := "", 0
	for _, e := range p.Entries[max(0, len(p.Entries)-8):] {
		if c.Pub.Store.Complete(e.Path) != nil || c.Pub.Store.Arriving(e.Path) {
			return
		}
		for at := range c.Pub.Store.ByPath {
			dir := path.Dir(at)
			if path.Base(at) != path.Base(e.Path) || c.seq.hasPlaylistIn(dir) {
				continue
			}
			found++
			if found > 1 && dir != from {
				return
			}
			from = dir
		}
	}
	if found < 2 {
		return
	}
	c.aliases[from] = path.Dir(p.Last().Path)
	for at, u := range c.Pub.Store.ByPath {
		if to := c.aliases.Resolve(at); to != at && c.Pub.Store.ByPath[to] == nil {
			delete(c.Pub.Store.ByPath, at)
			u.Path, c.Pub.Store.ByPath[to] = to, u
		}
	}
	c.Pub.Log.Info("segments are not in the folder that their playlist lists, and are taken from another one", "file", list, "dir", from, "listed", p.Last().Path)
}

// hasPlaylistIn reports whether a playlist was pushed to a folder, or is announced there.
func (q *sequencer) hasPlaylistIn(dir string) bool {
	for p := range q.byPath {
		if path.Dir(p) == dir {
			return true
		}
	}
	return q.Expected != nil && slices.ContainsFunc(q.Expected.Paths, func(p string) bool { return path.Dir(p) == dir })
}

// applyMPD stores a pushed MPD, and reports whether the channel is published by it: it is not while
// HLS playlists are pushed.
func (c *Channel) applyMPD(path string, m *mpdingest.Manifest, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.seq.publishing() || c.streams.manifests[path] == nil && len(c.streams.manifests) >= maxManifests {
		return false
	}
	c.streams.manifests[path] = m
	if c.seq.listed() {
		if !c.hasChangedToDASH(m) {
			return false
		}
		c.abandonPlaylists(now)
	}
	c.NotePush(now)
	for i := range m.Representations {
		if s := c.streams.byKey[m.Representations[i].Key()]; s != nil {
			s.describe(&m.Representations[i])
			s.endSignalled = s.endSignalled || m.Static
		}
	}
	for _, u := range slices.Clone(c.Pub.Store.InOrder) { // files that were pushed before the MPD
		if c.Pub.Store.ByPath[u.Path] == u {
			c.streams.adopt(u, now)
		}
	}
	c.streams.tick(now)
	c.Settle(now)
	return true
}

// unlistedSegments is how many segments of a representation show that no playlist will list them. An encoder that
// pushes both forms begins with its MPD, and sends a playlist with each segment.
const unlistedSegments = 3

// hasChangedToDASH reports whether the encoder that pushed playlists has stopped, and another one pushes only m.
func (c *Channel) hasChangedToDASH(m *mpdingest.Manifest) bool {
	if !c.Pub.Status().Stalled && !c.Pub.Renditions().Stopped() {
		return false
	}
	counts := map[*mpdingest.Representation]int{}
	for _, u := range c.Pub.Store.ByPath {
		if x := m.Find(u.Path); x.Representation != nil && !x.Init && u.Generation > c.listedUpTo {
			counts[x.Representation]++
			if counts[x.Representation] == unlistedSegments {
				return true
			}
		}
	}
	return false
}

// abandonPlaylists withdraws the renditions that playlists have defined, so that those of an MPD take their place.
func (c *Channel) abandonPlaylists(now time.Time) {
	c.Pub.Log.Info("channel changes to DASH, since its encoder pushes an MPD and no playlists")
	c.Withdraw(now)
	c.Expected = nil
	c.Touch()
	for _, r := range c.seq.all() {
		r.abandoned = true
	}
}

// EndMargin is how long after an event's end its last segments may have been published.
const EndMargin = 10 * time.Second

// applyEnd ends an event for viewers, as a final playlist of each rendition would. An encoder requests that where it
// has published nothing itself, and so does not know the renditions. Those that went on after the event are another
// encoder's, and stay live.
func (c *Channel) applyEnd(end, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.seq.takes() {
		return
	}
	for _, r := range c.seq.all() {
		if is := r.Status(); is.Ended || is.Gone || r.stream != nil || is.Last.After(end.Add(EndMargin)) {
			continue
		}
		c.Pub.Log.Info("rendition ends because its event is over (channels.*.end)", "rendition", r.Name)
		r.Final, r.Reorder.Ended = true, true
		c.seq.advance(r, nil, now)
	}
	c.Settle(now)
}

package hlsfolder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/textfile"
	"weir/playlist"
)

const maxSubtitles = 16 << 20 // bytes of one file

var targetTag = regexp.MustCompile(`(?m)^#EXT-X-TARGETDURATION:.*$`)

// A mediaList is a media playlist of the video.
type mediaList struct {
	*file
	name     string // its path in the folder
	duration time.Duration
	target   int    // seconds
	sequence uint64 // of its first segment
	iframes  bool

	// What checkMedia finds.
	tracks []cmaf.Track // of its first segment that can be read
	peak   int64        // bits a second
}

// pathOf returns the path that a URI of a stored playlist in dir names.
func pathOf(dir, uri string) string {
	name, _ := url.PathUnescape(uri) // relative has escaped it
	return path.Join(dir, name)
}

// readMedia reads a media playlist, once, and finds the files that it names.
func (c *checker) readMedia(at regularFile) (*mediaList, error) {
	if l := c.listOf[at.name]; l != nil {
		return l, nil
	}
	l, err := c.parseMedia(at)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", at.name, err)
	}
	c.listOf[at.name], c.lists = l, append(c.lists, l)
	return l, nil
}

func (c *checker) parseMedia(at regularFile) (*mediaList, error) {
	text, err := c.readPlaylist(at)
	if err != nil {
		return nil, err
	}
	if playlist.Kind(text) == playlist.KindMultivariant {
		return nil, errors.New("it is a multivariant playlist, where a media playlist must be")
	}
	if !bytes.Contains(text, []byte("\n#EXT-X-ENDLIST")) {
		return nil, errors.New("it has no EXT-X-ENDLIST: it is live, or was cut short")
	}
	dir := path.Dir(at.name)
	if text, err = mapURIs(text, func(tag, uri string) (string, error) { return c.mediaURI(dir, tag, uri) }); err != nil {
		return nil, err
	}
	l, first := &mediaList{name: at.name}, ""
	var longest time.Duration
	m, err := playlist.WalkMedia(text, func(s *playlist.Segment) error {
		longest = max(longest, s.Duration)
		l.duration += s.Duration
		if first == "" && !s.Gap {
			first = pathOf(dir, s.URI)
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case first == "" || l.duration == 0:
		return nil, errors.New("it has no segments")
	case m.MediaSequence > 0 && m.Type == "" && c.hasPredecessor(first):
		return nil, fmt.Errorf("it begins with %s, and the folder has segments before that: give FFmpeg -hls_playlist_type vod, or it lists only the last ones", first)
	}
	l.target, l.sequence, l.iframes = m.TargetDuration, m.MediaSequence, m.IFramesOnly
	// "The EXTINF duration of each Media Segment in a Playlist file, when rounded to the nearest integer, MUST be less
	// than or equal to the Target Duration" (HLSbis 4.4.3.1). FFmpeg rounds a half to the even number.
	if longest > time.Duration(l.target)*time.Second+time.Second/2 {
		l.target = int(longest.Round(time.Second) / time.Second)
		text = targetTag.ReplaceAllLiteral(text, fmt.Appendf(nil, "#EXT-X-TARGETDURATION:%d", l.target))
	}
	l.file = c.setText(c.playlistName(at.name), text)
	return l, nil
}

// mediaURI adds the file that a URI of a media playlist names, and returns the URI that the stored playlist has for it.
// A segment that is missing may be a gap: checkSegment decides.
func (c *checker) mediaURI(dir, tag, uri string) (string, error) {
	if err := context.Cause(c.ctx); err != nil {
		return "", err
	}
	if tag == "EXT-X-KEY" && isRemote(uri) {
		return uri, nil
	}
	at, err := c.tree.resolve(dir, uri)
	if tag == "" && errors.Is(err, fs.ErrNotExist) {
		name, _ := url.PathUnescape(withoutQuery(uri))
		name = path.Join(dir, name)
		if fs.ValidPath(name) && name != dir && c.files[name] == nil {
			return relative(dir, name), nil
		}
	}
	if err != nil {
		return "", err
	}
	if IsPlaylist(at.name) {
		return "", fmt.Errorf("%s is a playlist, not media", at.name)
	}
	f, err := c.need(at)
	if ext := strings.ToLower(path.Ext(at.name)); err == nil && f.text == nil && (ext == ".vtt" || ext == ".webvtt") {
		err = c.convertSubtitles(f, at)
	}
	return relative(dir, at.name), err
}

// convertSubtitles has a file stored as UTF-8 if it is UTF-16, which players do not read.
func (c *checker) convertSubtitles(f *file, at regularFile) error {
	text, err := c.read(at, maxSubtitles)
	if err != nil {
		return fmt.Errorf("%s: %w", at.name, err)
	}
	if bytes.IndexByte(text, 0) >= 0 {
		f.text = textfile.UTF8(text)
		f.size = int64(len(f.text))
	}
	return nil
}

// hasPredecessor reports whether the folder has the file whose number is one less than that in a segment's name.
func (c *checker) hasPredecessor(name string) bool {
	stem := strings.TrimSuffix(name, path.Ext(name))
	prefix := strings.TrimRight(stem, "0123456789")
	n, err := strconv.Atoi(stem[len(prefix):])
	if err != nil {
		return false
	}
	for _, width := range []int{0, len(stem) - len(prefix)} {
		if _, err := c.tree.find(fmt.Sprintf("%s%0*d%s", prefix, width, n-1, path.Ext(name))); err == nil {
			return true
		}
	}
	return false
}

// playlistName returns where a media playlist is stored: edges know playlists by .m3u8, and Index is taken.
func (c *checker) playlistName(name string) string {
	stored := name
	for n := 1; stored == Index || !IsPlaylist(stored) || c.files[stored] != nil; n++ {
		stored = fmt.Sprintf("%s-%d.m3u8", strings.TrimSuffix(name, path.Ext(name)), n)
	}
	return stored
}
